import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { pinInside } from "#client/confined";

test.each(["./", "/"])("padding a link with %s counts towards the limit of a path", (padding) => {
  const root = mkdtempSync(join(tmpdir(), "drover-pin-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeFileSync(join(root, "file"), "");
  symlinkSync(`./${padding.repeat(3)}file`, join(root, "short"));
  symlinkSync(`./${padding.repeat(300)}file`, join(root, "long"));
  using found = orThrow(pinInside(root, "short", { followsLinks: true }));
  expect(found.within).toBe("file");
  expect(pinInside(root, "long", { followsLinks: true })).toMatchObject({
    failure: { message: "open long: file name too long" },
  });
});
