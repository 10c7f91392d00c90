import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { canIsolate } from "#test/isolation";
import { mountsOf } from "./mounts.ts";
import { Staging } from "./staging.ts";

test.runIf(canIsolate())("a link that replaces a source in `local` after its check is not mounted", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-staging-"));
  const [staging, source] = [new Staging(folder, "run"), join(folder, "main/local/conf")];
  onTestFinished(() => staging.clear().then(() => rmSync(folder, { recursive: true })));
  mkdirSync(join(source, "own"), { recursive: true });
  const launch = {
    config: { volumes: ["local/conf:/conf"], mount: [], mounts: [], tmpfs: [] },
    options: { volumes: { enabled: false, selinuxlabel: "" } },
    request: { taskDirectory: join(folder, "main"), allocDirectory: join(folder, "alloc"), mounts: [] },
  };
  const { Binds } = orThrow(await mountsOf(launch as never, staging));
  renameSync(source, `${source}.old`);
  symlinkSync("/", source);
  expect(readdirSync(Binds?.at(-1)?.split(":")[0] ?? "")).toEqual(["own"]);
});
