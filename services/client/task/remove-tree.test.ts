import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { removeTree } from "./remove-tree.ts";

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "drover-remove-"))));
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const NAMES = Array.from({ length: 1000 }, (_, number) => `file-${number}`);

function fill(...path: string[]): string {
  const filled = join(folder, ...path);
  mkdirSync(filled, { recursive: true });
  for (const name of NAMES) writeFileSync(join(filled, name), "");
  return filled;
}

test("a tree is removed with its links, but their targets are kept", async () => {
  const others = fill("others");
  const deep = join(folder, "root", ...Array.from({ length: 30 }, () => "deep"));
  mkdirSync(deep, { recursive: true });
  symlinkSync(others, join(deep, "link"));
  writeFileSync(join(folder, "root/file"), "");
  await removeTree(join(folder, "root"));
  expect(existsSync(join(folder, "root"))).toBe(false);
  expect(readdirSync(others)).toHaveLength(NAMES.length);
  await removeTree(join(folder, "root"));
});

test("replacing a folder with a link during the removal does not remove the files of others", async () => {
  const others = fill("others");
  const own = fill("root", "local");
  const removed = removeTree(join(folder, "root"));
  while (readdirSync(own).length === NAMES.length) await new Promise((resolve) => setImmediate(resolve));
  renameSync(own, join(folder, "moved"));
  symlinkSync(others, own);
  await Promise.allSettled([removed]);
  expect(readdirSync(others)).toHaveLength(NAMES.length);
  expect(existsSync(join(folder, "root"))).toBe(false);
});

test.runIf(process.platform === "linux")("a tree with names that are not valid UTF-8 is removed", async () => {
  const root = join(folder, "größe");
  const odd = (path: string): Buffer => Buffer.concat([Buffer.from(root), Buffer.from(path, "latin1")]);
  mkdirSync(odd("/\xff/\xfe"), { recursive: true });
  writeFileSync(odd("/\xff/\xfe/\xfd"), "");
  await removeTree(root);
  expect(existsSync(root)).toBe(false);
});

test.runIf(process.platform === "linux")("a tree that is deeper than any path can be long is removed", async () => {
  const [root, above] = [join(folder, "root"), join(folder, "above")];
  mkdirSync(root);
  for (let depth = 0; depth < 1200; depth++) {
    mkdirSync(above);
    renameSync(root, join(above, "below"));
    renameSync(above, root);
  }
  await removeTree(root);
  expect(existsSync(root)).toBe(false);
});

test("the remains of an interrupted removal do not hinder the next one", async () => {
  mkdirSync(join(folder, "root/.removed.0.0/a/b"), { recursive: true });
  await removeTree(join(folder, "root"));
  expect(existsSync(join(folder, "root"))).toBe(false);
});
