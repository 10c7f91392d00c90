"use strict";
// Runs `npm test`, `npm run check`, `sim`, `bench`, `docs`, `fuzz`, `soak` and `package`. It first installs and builds
// what the command needs. This file uses no packages, because it must run before any are installed.
const { spawn, spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { fingerprint, markBuilt } = require("../../bin/start/prepare.cjs");

const root = join(__dirname, "../..");
const bin = (name) => join(root, "node_modules", ".bin", name);

function run(command, args, options = {}) {
  const result = spawnSync(command, args, { cwd: root, stdio: "inherit", ...options });
  if (result.error) throw result.error;
  if (result.signal) process.kill(process.pid, result.signal);
  return result.status ?? 1;
}

function must(command, args, options) {
  const status = run(command, args, options);
  if (status !== 0) process.exit(status);
}

/** Installs the packages of a folder's lock file, unless that has happened since the file last changed. */
function install(folder) {
  const lock = join(folder, "package-lock.json");
  const stamp = join(folder, "node_modules", ".installed-lock");
  const digest = createHash("sha256").update(readFileSync(lock)).digest("hex");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === digest) return;
  process.stdout.write(`installing the packages of ${folder}\n`);
  must("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: folder });
  writeFileSync(stamp, digest);
}

function prepare() {
  install(root);
  install(__dirname);
}

function build(project) {
  const sources = fingerprint();
  must(bin("tsc"), ["-b", project]);
  const finish = join(root, "dist/cli/build/main.js");
  if (existsSync(finish)) must(process.execPath, [finish]);
  // Otherwise the tests of `npm start` would build again, and replace files that other tests are loading.
  markBuilt(sources);
}

const commands = {
  check() {
    build("tsconfig.json");
    const steps = [
      [bin("biome"), ["format", "."]],
      [bin("oxlint"), ["--type-aware", "--deny-warnings", "."]],
      [bin("vitest"), ["run", "--project", "unit", "test/tidy"]],
    ];
    const failed = steps.filter(([command, args]) => run(command, args) !== 0);
    process.exit(failed.length === 0 ? 0 : 1);
  },
  test(args) {
    build("tsconfig.json");
    if (args.length > 0) process.exit(run(bin("vitest"), ["run", ...args]));
    void testAll({ isCi: false });
  },
  ci() {
    build("tsconfig.json");
    void testAll({ isCi: true });
  },
  // A larger young generation saves much time, because most objects of a simulation live for only one seed.
  sim: (args) => runBuilt("dist/test/sim/main.js", args, ["--max-semi-space-size=32"]),
  "sim:long": (args) => runBuilt("dist/test/sim/main.js", ["exhaustive", ...args]),
  bench: (args) => runBuilt("dist/bench/main.js", args),
  docs: (args) => runBuilt("dist/test/reference/main.js", args),
  fuzz: (args) => runBuilt("dist/test/fuzz/main.js", args),
  soak: (args) => runBuilt("dist/test/soak/main.js", args),
  package(args) {
    build("tsconfig.build.json");
    process.exit(run(process.execPath, [join(root, "dist/cli/build/package/main.js"), ...args]));
  },
};

/** The maximum number of failed files to repeat. More failures mean a real bug, so repeating would only waste time. */
const REPEATED_FILES_MAX = 10;
/** The time limit for repeating failed files. CI kills the whole run after an hour. */
const REPEATS_MS = 15 * 60_000;
const SOAK_MS = 15 * 60_000;
const BENCH_MS = 5 * 60_000;
/**
 * The parts of the test suite that run in parallel. Each is a vitest project with a filter. The short ones come last,
 * so that the three parallel lanes finish at about the same time.
 */
const PARTS = [
  ["system", ...systemPartsExcept("mesh")],
  ["system", "test/system/mesh/"],
  ["processes", "test/integration/", "--shard=1/3"],
  ["processes", "test/sim/"],
  ["processes", "test/integration/", "--shard=2/3"],
  ["processes", "test/integration/", "--shard=3/3"],
  ["processes", "test/conformance/"],
  ["terraform", "--no-isolate"],
  ["ui"],
  ["processes", "test/fuzz/"],
];

/** Returns filters for the rest of `test/system`, because vitest ignores `--exclude` for projects. */
function systemPartsExcept(left) {
  const others = readdirSync(join(root, "test/system")).filter((name) => name !== left);
  return others.map((name) => `test/system/${name}`);
}

/**
 * Runs all tests. The unit tests run first and alone, because they keep all processors busy. The others often wait for
 * the programs that they start, so three parts run at the same time. In CI, files that failed are
 * repeated alone. After that, CI runs each trial of `npm run soak` once and places 100,000 allocations.
 */
async function testAll({ isCi }) {
  const folder = mkdtempSync(join(tmpdir(), "drover-test-counts-"));
  const vitest = (project, ...filters) =>
    runCounted(project, bin("vitest"), ["run", "--project", project, ...filters], { folder });
  const runs = [await vitest("unit"), await vitest("timed")];
  const waiting = [...PARTS];
  const lane = async () => {
    while (waiting.length > 0) runs.push(await vitest(...waiting.shift()));
  };
  await Promise.all([lane(), lane(), lane()]);
  const unsteady = isCi ? await repeatFailed(runs, vitest) : [];
  if (isCi) {
    const args = [join(root, "dist/test/soak/main.js"), "ci"];
    runs.push(await runCounted("soak", process.execPath, args, { folder, timeout: SOAK_MS }));
    runs.push(repeatedBench("c2m-core-short", unsteady), repeatedBench("c2m-short", unsteady));
  }
  rmSync(folder, { recursive: true, force: true });
  const sum = (name) => runs.reduce((total, run) => total + run[name], 0);
  for (const { text } of runs.flatMap((run) => run.failures)) process.stdout.write(`\n${text}\n`);
  if (unsteady.length > 0) process.stdout.write(`\nunsteady, passed when repeated alone:\n${unsteady.join("\n")}\n`);
  process.stdout.write(`\n${sum("passed")} passed, ${sum("failed")} failed, ${sum("skipped")} skipped\n`);
  process.exit(runs.some((run) => run.hasFailed) ? 1 : 0);
}

/**
 * Repeats the files that failed, one at a time. Returns those that pass now, and replaces their counts in the results.
 */
async function repeatFailed(runs, vitest) {
  const failed = runs.flatMap((run) => run.failedFiles.map((counts) => ({ run, counts })));
  if (failed.length > REPEATED_FILES_MAX) return [];
  const endMs = Date.now() + REPEATS_MS;
  const unsteady = [];
  for (const { run, counts } of failed) {
    if (Date.now() > endMs) break;
    process.stdout.write(`\nrepeating ${counts.file}\n`);
    const again = await vitest(run.name, join(root, counts.file));
    if (again.hasFailed) continue;
    const first = run.failures.filter((failure) => failure.file === counts.file);
    for (const { text } of first) process.stdout.write(`\nthe first time, it failed like this:\n${text}\n`);
    unsteady.push(counts.file);
    for (const name of ["passed", "failed", "skipped"]) run[name] += again[name] - counts[name];
    run.failures = run.failures.filter((failure) => failure.file !== counts.file);
    run.hasFailed = run.failures.length > 0;
  }
  return unsteady;
}

/** Runs a command, and returns the counts that it writes into the file `DROVER_COUNTS_FILE`. */
function runCounted(name, command, args, { folder, timeout }) {
  const file = join(mkdtempSync(join(folder, "run-")), "counts.json");
  const env = { ...process.env, DROVER_COUNTS_FILE: file };
  const child = spawn(command, args, { cwd: root, env, stdio: ["ignore", "inherit", "inherit"], timeout });
  return new Promise((resolve) => {
    const finish = (code) => {
      const text = `FAILED the run of ${name} ended without counts`;
      const died = { passed: 0, failed: 1, skipped: 0, failures: [{ text }], failedFiles: [] };
      const counts = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : died;
      resolve({ name, ...counts, hasFailed: code !== 0 || counts.failed > 0 });
    };
    child.on("error", (error) => {
      process.stderr.write(`${error.message}\n`);
      finish(1);
    });
    child.on("close", finish);
  });
}

/** Runs a benchmark, and repeats it once if it fails. Adds it to `unsteady` if only the second attempt passes. */
function repeatedBench(name, unsteady) {
  const first = benchAsTest(name);
  if (!first.hasFailed) return first;
  const second = benchAsTest(name);
  if (!second.hasFailed) unsteady.push(`npm run bench -- ${name}`);
  return second;
}

/** Runs a benchmark as a single test, which fails if a goal is missed. */
function benchAsTest(name) {
  const args = [join(root, "dist/bench/main.js"), name];
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit", timeout: BENCH_MS });
  const hasFailed = status !== 0;
  const failures = hasFailed ? [{ text: `FAILED npm run bench -- ${name}` }] : [];
  return {
    name,
    passed: hasFailed ? 0 : 1,
    failed: hasFailed ? 1 : 0,
    skipped: 0,
    failures,
    failedFiles: [],
    hasFailed,
  };
}

function runBuilt(script, args, nodeOptions = []) {
  build("tsconfig.json");
  process.exit(run(process.execPath, [...nodeOptions, join(root, script), ...args]));
}

const [name, ...args] = process.argv.slice(2);
const command = commands[name];
if (!command) {
  process.stderr.write(`usage: node test/tools/run.cjs ${Object.keys(commands).join("|")} [arguments]\n`);
  process.exit(2);
}
prepare();
command(args);
