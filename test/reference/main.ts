/**
 * Writes the pages of docs/reference that are generated from the tables in the code. With `--check`, it only lists those
 * that are out of date, and fails if there are any.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { checkout } from "#test/support";
import { apiPages } from "./api-pages.ts";
import { commandPages } from "./command-pages.ts";
import { configPages } from "./config-pages.ts";
import { jobPages } from "./job-pages.ts";

const { values } = parseArgs({ options: { check: { type: "boolean" } } });
const root = join(checkout, "docs/reference");
const pages = new Map([...jobPages(), ...configPages(), ...(await commandPages()), ...(await apiPages())]);

const folders = new Set([...pages.keys()].map((path) => dirname(path)));
const present = [...folders].flatMap((folder) =>
  existsSync(join(root, folder)) ? readdirSync(join(root, folder)).map((file) => join(folder, file)) : [],
);
const stored = new Map(present.map((path) => [path, readFileSync(join(root, path), "utf8")]));
const stale = [...new Set([...pages.keys(), ...present])].filter((path) => pages.get(path) !== stored.get(path));

function update(path: string): void {
  const [file, text] = [join(root, path), pages.get(path)];
  if (text === undefined) return rmSync(file);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

for (const path of stale) {
  process.stdout.write(`docs/reference/${path}\n`);
  if (values.check) process.exitCode = 1;
  else update(path);
}
