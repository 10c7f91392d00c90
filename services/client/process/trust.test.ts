import {
  chmodSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { trustedProgram } from "./trust.ts";

let root: string;

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "drover-trust-")));
  for (const name of ["plugins", "system", "links"]) mkdirSync(join(root, name), { mode: 0o755 });
  writeFileSync(join(root, "system/program"), "", { mode: 0o755 });
  symlinkSync("../system", join(root, "links/folder"));
  symlinkSync("../links/folder/program", join(root, "plugins/program"));
});

afterEach(() => rmSync(root, { recursive: true }));

test.each(["links/folder/program", "plugins/program"])("%s is refused once others can replace the link", (path) => {
  expect(trustedProgram(join(root, path))).toEqual({ ok: true, value: join(root, "system/program") });
  chmodSync(join(root, "links"), 0o777);
  expect(trustedProgram(join(root, path))).toMatchObject({
    failure: { message: `other users may write to ${root}/links` },
  });
});

test.skipIf(process.geteuid?.() !== 0)("the link of another user in a folder such as /tmp is refused", () => {
  chmodSync(join(root, "links"), 0o1777);
  lchownSync(join(root, "links/folder"), 4242, 4242);
  expect(trustedProgram(join(root, "links/folder/program"))).toMatchObject({
    failure: { message: `${root}/links/folder belongs to another user (4242)` },
  });
});
