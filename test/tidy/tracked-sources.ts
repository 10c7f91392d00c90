import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const outside = /^test\/tools\/.*\.ts$|\/(?:fixtures|testdata|generated)\//;

/** Returns the paths of all files in the working tree that git tracks, or would track after `git add`. */
export function trackedFiles(): string[] {
  const listed = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], {
    cwd: root,
    encoding: "utf8",
  });
  return listed.split("\n").filter((path) => path !== "" && existsSync(join(root, path)));
}

/** Returns the code and the documents that must follow the rules. Generated and recorded files are left out. */
export function trackedSources(files: readonly string[] = trackedFiles()): Map<string, string> {
  const paths = files.filter((path) => /\.(?:tsx?|cjs|md)$/.test(path) && !outside.test(path));
  return new Map(paths.map((path) => [path, readFileSync(join(root, path), "utf8")]));
}
