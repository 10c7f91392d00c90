"use strict";
// Loads the bundles of the agent together with the bytecode that the build has saved beside them. Parsing them would
// otherwise take a quarter of the agent's start, and Node 20 has no such cache of its own.
const fs = require("fs");
const { createRequire } = require("module");
const path = require("path");
const vm = require("vm");

const modules = new Map();

/** V8 ignores bytecode from another version of Node, and compiles the source instead. */
function compile(file, cachedData) {
  const source = `(function (exports, require, module, __filename) {${fs.readFileSync(file, "utf8")}\n})`;
  return new vm.Script(source, { filename: file, cachedData });
}

function bytecodeOf(file) {
  return fs.existsSync(`${file}.bytecode`) ? fs.readFileSync(`${file}.bytecode`) : undefined;
}

function load(file) {
  if (!modules.has(file)) {
    const run = compile(file, bytecodeOf(file)).runInThisContext();
    const requirePackage = createRequire(file);
    const requireAny = (id) => (id.startsWith("./") ? load(path.join(path.dirname(file), id)) : requirePackage(id));
    const loaded = { exports: {} };
    modules.set(file, loaded);
    try {
      run(loaded.exports, requireAny, loaded, file);
    } catch (error) {
      modules.delete(file);
      throw error;
    }
  }
  return modules.get(file).exports;
}

/** The name of a bundle contains a hash of its content, so saved bytecode can never belong to another source. */
function saveBytecode(file) {
  const unfinished = `${file}.${process.pid}`;
  // V8 crashes on bytecode with holes, which a power failure could leave in a file that was not flushed.
  fs.writeFileSync(unfinished, compile(file).createCachedData(), { flush: true });
  fs.renameSync(unfinished, `${file}.bytecode`);
}

module.exports = { bytecodeOf, compile, load, saveBytecode };
