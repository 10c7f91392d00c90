import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { assert } from "#core/base";
import { containerPlugin, readSettings } from "#core/drivers";
import type { DriverContext } from "#client/driver/contract";
import { Probe } from "./probe.ts";

test("a known daemon that hangs up is reported as stopped, and an unknown one as unusable", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-probe-"));
  const server = createServer((socket) => socket.destroy()).listen(join(folder, "api.sock"));
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await once(server, "listening");
  const options = readSettings("docker", containerPlugin, { endpoint: `unix://${folder}/api.sock` });
  assert(options.ok, "the settings of the test are valid");
  const fingerprint = (stateDirectory: string) =>
    new Probe({ name: "docker", options: options.value, context: { stateDirectory } as DriverContext }).fingerprint();

  expect((await fingerprint(folder)).description).toMatch(/has stopped/);
  expect((await fingerprint(join(folder, "never-used"))).description).toMatch(/cannot be used/);
});
