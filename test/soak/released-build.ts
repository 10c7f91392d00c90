import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { checkout } from "#test/support";
import { Skip } from "./fault.ts";

const run = promisify(execFile);

export async function lastRelease(): Promise<string> {
  const page = readFileSync(join(checkout, "docs/releases.md"), "utf8");
  const commit = process.env["DROVER_UPGRADE_FROM"] ?? /^\|[^|]+\| *`?([\da-f]{7,40})\b/m.exec(page)?.[1];
  if (commit === undefined) throw new Skip("docs/releases.md names no release yet");
  await run("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: checkout }).catch(() => {
    throw new Skip(`this clone lacks the released commit ${commit}; get it with \`git fetch --unshallow\``);
  });
  return commit;
}

/** Builds a commit without its web UI in a new folder, and returns the path of its program. */
export async function buildCommit(commit: string, cwd: string): Promise<string> {
  mkdirSync(cwd);
  await run("git", ["archive", "--output", join(cwd, "source.tar"), commit], { cwd: checkout });
  await run("tar", ["-xf", "source.tar"], { cwd });
  const installed = new Set(packagesOf(checkout));
  if (packagesOf(cwd).every((needed) => installed.has(needed)))
    symlinkSync(join(checkout, "node_modules"), join(cwd, "node_modules"));
  else await run("npm", ["ci", "--ignore-scripts"], { cwd });
  await run(join(cwd, "node_modules/.bin/tsc"), ["-b", "tsconfig.build.json", "--noCheck"], { cwd });
  writeFileSync(join(cwd, "dist/cli/build/ui.js"), "export function buildUi() {}\n");
  await run(process.execPath, ["dist/cli/build/main.js"], { cwd });
  // The build asks Git for its commit, but the folder is not a clone.
  writeFileSync(join(cwd, "dist/revision"), commit);
  return join(cwd, "bin/drover");
}

function packagesOf(folder: string): string[] {
  const lock = readFileSync(join(folder, "package-lock.json"), "utf8");
  const { packages } = JSON.parse(lock) as { packages: Record<string, { version: string }> };
  return Object.entries(packages).flatMap(([path, { version }]) => (path === "" ? [] : [`${path}@${version}`]));
}
