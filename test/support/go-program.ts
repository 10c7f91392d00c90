import { execFile } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { promisify } from "node:util";
import { checkout } from "./checkout.ts";
import { component } from "./components.ts";

const CACHE = join(checkout, "dist/go-programs");

/** Whether Go is installed. In CI, this throws instead of returning false. */
export function hasGo(): boolean {
  return component("go") !== undefined;
}

/**
 * Builds the main package in a folder of the checkout, and returns the path of the static program. The program is built
 * again only after a file of its module has changed.
 */
export async function buildGoProgram(folder: string): Promise<string> {
  const source = resolve(checkout, folder);
  const program = join(CACHE, `${basename(source)}-${hashOf(source)}`);
  if (existsSync(program)) return program;
  mkdirSync(CACHE, { recursive: true });
  // Another test may be building the same program, so each writes a file of its own first.
  const unfinished = `${program}.${randomUUID()}`;
  // .ci/components fills Go's cache with the same settings.
  await promisify(execFile)(component("go") ?? "go", ["build", "-trimpath", "-buildvcs=false", "-o", unfinished, "."], {
    cwd: source,
    env: { ...process.env, CGO_ENABLED: "0" },
  });
  renameSync(unfinished, program);
  return program;
}

function hashOf(source: string): string {
  const root = moduleOf(source);
  const hash = createHash("sha256").update(relative(root, source));
  for (const name of readdirSync(root, { recursive: true, encoding: "utf8" }).sort())
    if (statSync(join(root, name)).isFile()) hash.update(`\0${name}\0`).update(readFileSync(join(root, name)));
  return hash.digest("hex").slice(0, 16);
}

function moduleOf(folder: string): string {
  if (existsSync(join(folder, "go.mod"))) return folder;
  if (dirname(folder) === folder) throw new Error("the folder is not part of a Go module");
  return moduleOf(dirname(folder));
}
