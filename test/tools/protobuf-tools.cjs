"use strict";
// The steps that the scripts generate-*.cjs share.
const { execFileSync } = require("node:child_process");
const { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const packages = ["@bufbuild/buf@1.75.0", "@bufbuild/protoc-gen-es@2.17.0"];

/** Installs buf, its JavaScript plugin and further packages in a temporary folder, which lasts until the script exits. */
function installTools(...morePackages) {
  const folder = mkdtempSync(join(tmpdir(), "drover-generate-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const tools = join(folder, "node_modules/.bin");
  const run = (command, args) =>
    execFileSync(command, args, { cwd: folder, stdio: "inherit", env: { ...process.env, GOBIN: tools } });
  writeFileSync(join(folder, "package.json"), '{"private":true}');
  run("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--silent", ...packages, ...morePackages]);
  const generate = (settings) =>
    run(join(tools, "buf"), ["generate", "--template", JSON.stringify({ version: "v2", ...settings })]);
  return { folder, tools, run, generate };
}

/** Removes the comments from the generated files in a folder. They are long, and only repeat the definitions. */
function removeComments(folder) {
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath ?? entry.path, entry.name);
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replace(/^ *\/\*\*\n(?: *\*.*\n)+/gm, "").replace(/\n{3,}/g, "\n\n"));
  }
}

module.exports = { installTools, removeComments };
