import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { limitsPage } from "./limits.ts";
import { trackedSources } from "./tracked-sources.ts";

const path = join(import.meta.dirname, "../../docs/limits.md");

test("docs/limits.md lists the limits in the sources", () => {
  const page = limitsPage(trackedSources());
  if (process.env["DROVER_WRITE_LIMITS"]) writeFileSync(path, page);
  expect(readFileSync(path, "utf8"), "generate it again with DROVER_WRITE_LIMITS=1").toBe(page);
});

test("a limit is listed with the file that declares it", () => {
  const page = limitsPage(
    new Map([
      ["core/base/a.ts", "const QUEUE_MAX = 64 * 1024;\nconst other = 1;\nconst SECOND_MS = 1000;\n"],
      ["core/base/a.test.ts", "const QUEUE_MAX = 1;\n"],
    ]),
  );
  expect(page).toContain("| `QUEUE_MAX` | 64 * 1024 | core/base/a.ts |");
  expect(page).not.toContain("a.test.ts");
  expect(page).not.toContain("SECOND_MS");
});
