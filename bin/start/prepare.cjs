"use strict";
// Installs the packages and builds Drover, but only if something has changed since the last time.
const { spawn } = require("node:child_process");
const { createHash } = require("node:crypto");
const { existsSync, readdirSync, readFileSync, statSync, writeFileSync } = require("node:fs");
const { join, relative } = require("node:path");

const root = join(__dirname, "../..");
const sources = [
  "core",
  "services",
  "integrations",
  "cli",
  "ui",
  "tsconfig.base.json",
  "tsconfig.node.json",
  "tsconfig.build.json",
  "package.json",
];

function filesBelow(path) {
  if (!existsSync(path)) return [];
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
    const full = join(path, entry.name);
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : filesBelow(full);
    return entry.name.endsWith(".test.ts") ? [] : [full];
  });
}

/**
 * Returns a hash that changes when a source file changes. It covers only names, sizes and modification times, because
 * reading the contents of a thousand files would delay each start.
 */
function fingerprint() {
  const hash = createHash("sha256");
  for (const path of sources.flatMap((name) => filesBelow(join(root, name)))) {
    const { size, mtimeMs } = statSync(path);
    hash.update(`${relative(root, path)} ${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex");
}

function isStamped(path, value) {
  return existsSync(path) && readFileSync(path, "utf8") === value;
}

const OUTPUT_MAX = 100_000;
/** After SIGTERM, npm has this much time to remove incomplete packages. */
const END_MS = 2000;

/** An expected failure. `npm start` prints its message without a stack trace. */
class Trouble extends Error {}

/**
 * Runs a program and waits until it has exited. The program gets its own process group, because npm starts further
 * processes. If `signal` aborts, the whole group is killed before the promise is rejected.
 */
function run(command, args, { what, advice, signal }) {
  if (signal.aborted) return Promise.reject(new Trouble(`${what} was interrupted`));
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: root, stdio: ["ignore", "pipe", "pipe"], detached: true });
    const end = () => endGroup(child);
    signal.addEventListener("abort", end, { once: true });
    let output = "";
    const collect = (chunk) => (output = (output + chunk).slice(-OUTPUT_MAX));
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    child.on("error", (error) => reject(new Trouble(`${what}: ${error.message}`)));
    child.on("close", (code) => {
      signal.removeEventListener("abort", end);
      if (code === 0 && !signal.aborted) resolve();
      else reject(new Trouble(`${what} failed\n${tail(output)}${advice}`));
    });
  });
}

function endGroup(child) {
  signalGroup(child, "SIGTERM");
  const timer = setTimeout(() => signalGroup(child, "SIGKILL"), END_MS);
  child.once("close", () => clearTimeout(timer));
}

/** Sends a signal to all processes of the group that `child` leads. */
function signalGroup(child, name) {
  try {
    process.kill(-child.pid, name);
  } catch {
    // All processes of the group have already exited.
  }
}

function tail(text) {
  return text
    .trim()
    .split("\n")
    .slice(-15)
    .map((line) => `    ${line}\n`)
    .join("");
}

/** Whether npm's own record, which it writes at the end of an installation, matches the lock file. */
function isInstalledByHand() {
  const packagesOf = (path) => JSON.parse(readFileSync(join(root, path), "utf8")).packages;
  try {
    const installed = packagesOf("node_modules/.package-lock.json");
    return Object.entries(packagesOf("package-lock.json")).every(([path, { version, optional }]) =>
      installed[path] ? installed[path].version === version && existsSync(join(root, path)) : optional || path === "",
    );
  } catch {
    return false;
  }
}

/** Installs the packages of the lock file, unless they are installed already. */
async function install(say, steps, signal) {
  const lock = createHash("sha256")
    .update(readFileSync(join(root, "package-lock.json")))
    .digest("hex");
  const stamp = join(root, "node_modules", ".installed-lock");
  if (isStamped(stamp, lock) || isInstalledByHand()) return;
  say("installing packages");
  steps.spin();
  const advice = "npm ci needs the package registry once; check the network and run npm start again.";
  await run("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund"], {
    what: "installing packages",
    advice,
    signal,
  });
  writeFileSync(stamp, lock);
}

const buildStamp = join(root, "dist", ".built");

/** Records that the sources with this fingerprint have been built. */
function markBuilt(built) {
  writeFileSync(buildStamp, built);
}

async function build(say, steps, signal) {
  const now = fingerprint();
  if (isStamped(buildStamp, now)) return;
  say("building");
  steps.spin();
  const advice = "The sources do not compile; `npm run check` says more.";
  const compiler = join(root, "node_modules/.bin/tsc");
  await run(compiler, ["-b", "tsconfig.build.json"], { what: "building", advice, signal });
  const table = join(root, "dist/cli/build/main.js");
  await run(process.execPath, [table], { what: "building the table of commands", advice: "", signal });
  markBuilt(now);
}

module.exports = { root, install, build, fingerprint, markBuilt, signalGroup, Trouble };
