"use strict";
// `npm run tidy -- sample 20 --seed 7` prints the paths of twenty random files to check for readability.
// `npm run tidy -- baseline` lowers the numbers of test/tidy/baseline.json to the findings that are left.
const { execFileSync, spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const { join } = require("node:path");
const { parseArgs } = require("node:util");

const root = join(__dirname, "../..");

/**
 * Picks `count` files. They are ranked by a hash of their path and the seed, so that adding a file to the repository
 * hardly changes the sample of a seed.
 */
function sample(count, seed) {
  const listed = execFileSync("git", ["ls-files"], { cwd: root, encoding: "utf8" }).trim().split("\n");
  const readable = listed.filter(
    (path) => /\.(tsx?|cjs|md)$/.test(path) && !/\/(fixtures|testdata|generated)\//.test(path),
  );
  const rankOf = (path) => createHash("sha256").update(`${seed} ${path}`).digest("hex");
  const ranked = readable.map((path) => [rankOf(path), path]).sort(([left], [right]) => (left < right ? -1 : 1));
  return ranked.slice(0, count).map(([, path]) => path);
}

function lowerBaseline() {
  const env = { ...process.env, DROVER_TIDY_BASELINE: "write" };
  const vitest = join(root, "node_modules/.bin/vitest");
  return (
    spawnSync(vitest, ["run", "--project", "unit", "test/tidy/tidy"], { cwd: root, env, stdio: "inherit" }).status ?? 1
  );
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: "string", default: "1" } },
});
const [command, count = "20", ...rest] = positionals;
if (command === "sample" && /^[1-9]\d*$/.test(count) && rest.length === 0)
  process.stdout.write(`${sample(Number(count), values.seed).join("\n")}\n`);
else if (command === "baseline" && positionals.length === 1) process.exitCode = lowerBaseline();
else {
  process.stderr.write("usage: npm run tidy -- sample [COUNT] [--seed N]\n       npm run tidy -- baseline\n");
  process.exitCode = 2;
}
