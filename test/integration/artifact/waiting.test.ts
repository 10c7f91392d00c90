import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { defaultArtifactSettings, Downloader, parseSource } from "#client/artifact";
import { ManualTime } from "#test/clients";

test("only a download that waits for a slot says so, and only once", async () => {
  const root = mkdtempSync(join(tmpdir(), "drover-waiting-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [time, stop] = [new ManualTime(), new AbortController()];
  const downloader = new Downloader(defaultArtifactSettings, time);
  const source = orThrow(parseSource("http://127.0.0.1/file", {}));
  const wanted = {
    source,
    mode: "any",
    headers: {},
    isInsecure: false,
    owner: undefined,
    scratch: "",
    root,
    destination: root,
  };
  const waiting: number[] = [];
  const downloads = Array.from({ length: 20 }, (_, index) =>
    downloader.get(
      { namespace: "default", jobId: "job" },
      wanted,
      stop.signal,
      () => undefined,
      () => waiting.push(index),
    ),
  );
  await time.pass(20_000);
  stop.abort();
  await Promise.all(downloads);
  expect(waiting.filter((index) => index < 8 || index === 19)).toEqual([19]);
});
