import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { orThrow } from "#core/base";
import { identify } from "#client/process";
import { checkFree, choosePort, releasePort } from "./ports.ts";

test("a port that is in use is refused, and the message names the process that uses it", async () => {
  const server = createServer();
  await new Promise<void>((resolve) => void server.listen({ host: "127.0.0.1", port: 0 }, resolve));
  const { port } = server.address() as { port: number };
  const message = expect.stringMatching(`^port ${port} of 127.0.0.1 is taken by process ${process.pid} \\(`) as string;
  expect(await choosePort("127.0.0.1", port)).toMatchObject({ ok: false, failure: { message, field: "-port" } });
  const named = { address: "127.0.0.1", port, field: "-upstream" };
  expect(await checkFree(named)).toMatchObject({ ok: false, failure: { message, field: "-upstream" } });
  await new Promise((resolve) => server.close(resolve));
  expect(await choosePort("127.0.0.1", port)).toEqual({ ok: true, value: port });
});

test("a port is reserved as soon as its file exists, and stays so until its process releases it or dies", async () => {
  const temporary = mkdtempSync(join(tmpdir(), "drover-ports-"));
  vi.stubEnv("TMPDIR", temporary);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(temporary, { recursive: true });
  });
  const port = orThrow(await choosePort("127.0.0.1", undefined));
  releasePort(port);
  const folder = join(temporary, readdirSync(temporary)[0] as string);
  const live = `${port}.${process.ppid}.${identify(process.ppid)?.start}`;
  for (const name of [live, `${port}.${process.ppid}.earlier`]) writeFileSync(join(folder, name), "");
  const next = orThrow(await choosePort("127.0.0.1", undefined));
  expect(next).not.toBe(port);
  for (const released of [port, next]) releasePort(released);
  expect(readdirSync(folder)).toEqual([live]);
});
