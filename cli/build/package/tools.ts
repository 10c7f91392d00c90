import { execFileSync, type ExecFileSyncOptions } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PROGRAM_MS = 600_000;

export const checkout = join(import.meta.dirname, "../../../..");

/** Runs a program and returns its output. If it fails, the error contains its error output. */
export function run([program = "", ...args]: readonly string[], options: ExecFileSyncOptions = {}): string {
  try {
    return execFileSync(program, args, { stdio: "pipe", timeout: PROGRAM_MS, ...options, encoding: "utf8" }).trim();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
    throw new Error(`${program} is not installed; docs/install.md lists the programs that the build needs`, { cause });
  }
}

export function digestOf(path: string, algorithm = "sha256"): Buffer {
  return createHash(algorithm).update(readFileSync(path)).digest();
}

/** Returns the sorted paths of all regular files below a folder, relative to that folder. */
export function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
    .sort();
}

/** Returns the checksums of files in the format of sha256sum(1) and md5sum(1). */
export function checksums(folder: string, paths: readonly string[], algorithm = "sha256"): string {
  return paths.map((path) => `${digestOf(join(folder, path), algorithm).toString("hex")}  ${path}\n`).join("");
}

export function copyFromCheckout(path: string, destination: string): void {
  cpSync(join(checkout, path), destination, { recursive: true });
}

export function readJson(...path: string[]): unknown {
  return JSON.parse(readFileSync(join(...path), "utf8"));
}
