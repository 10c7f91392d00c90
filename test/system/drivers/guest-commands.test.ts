import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import type { Driver, ExecRequest, ExecSession } from "#client/driver/contract";
import { qemu } from "#client/driver/qemu";
import { buildMachine, canIsolate, DriverHarness, guestKernel, machineTask } from "#test/isolation";
import { until } from "#test/support";

const isPossible =
  canIsolate("/usr/bin/qemu-system-x86_64", "/usr/sbin/qemu-ga", "/bin/busybox") && guestKernel() !== undefined;
const BOOT_MS = 240_000;

let harness: DriverHarness;
let driver: Driver;
let runId: string;

function startMachine(more: object): ReturnType<DriverHarness["start"]> {
  const { Config } = machineTask(join(harness.folder, "vm")) as { Config: object };
  const request = harness.request("", {
    env: { NOMAD_TASK_DIR: "/local" },
    resources: { cpuMhz: 500, memoryMb: 292, memoryMaxMb: 0 },
  });
  return harness.start({ ...request, config: { ...Config, port_map: {}, ...more } }, driver);
}

async function boot(): Promise<void> {
  harness = new DriverHarness();
  await buildMachine(join(harness.folder, "vm"));
  driver = harness.driver(qemu, { image_paths: [join(harness.folder, "vm")] });
  const machine = await startMachine({});
  await until("the machine has booted", () => machine.output().includes("booted"), BOOT_MS);
  runId = machine.runId;
}

async function exec(
  script: string,
  terminal?: ExecRequest["terminal"],
  abort = new AbortController(),
): Promise<ExecSession> {
  const started = await driver.exec?.(runId, { command: ["sh", "-c", script], terminal }, abort.signal);
  assert.ok(started);
  return orThrow(started);
}

describe.skipIf(!isPossible).concurrent("a command in a virtual machine", { timeout: BOOT_MS }, () => {
  beforeAll(boot, BOOT_MS);
  afterAll(() => harness.close());

  test("passes bytes through pipes, and returns its exit code", async () => {
    const [piped, input] = [await exec("sleep 900 & cat; echo oops >&2; exit 4"), randomBytes(200_000)];
    piped.stdin.end(input);
    const [output, ...rest] = await Promise.all([buffer(piped.stdout), text(piped.stderr), piped.exited]);
    expect([output.equals(input), ...rest]).toEqual([true, "oops\n", 4]);
  });

  test("has a terminal that follows the window size and delivers Ctrl-C", async () => {
    const shell = await exec("trap 'exit 5' INT; while :; do stty size; sleep 0.5; done", { rows: 20, columns: 90 });
    let screen = "";
    for (const output of [shell.stdout, shell.stderr]) output.on("data", (chunk) => (screen += String(chunk)));
    await until("the first size", () => screen.includes("20 90"));
    shell.resize(30, 100);
    await until("the second size", () => screen.includes("30 100"));
    shell.stdin.write("\x03");
    expect(await shell.exited).toBe(5);
  });

  test("is killed when its caller aborts the session", async () => {
    const abort = new AbortController();
    const abandoned = await exec("echo $$; exec sleep 900", undefined, abort);
    const pid = Number(String(await once(abandoned.stdout, "data")));
    abort.abort();
    expect(await abandoned.exited).toBe(255);
    const watcher = await exec(`while [ -e /proc/${pid}/exe ]; do sleep 0.2; done; echo gone`);
    expect(await Promise.all([text(watcher.stdout), text(watcher.stderr)])).toEqual(["gone\n", ""]);
  });

  test("is refused with a hint if the machine has no guest agent", async () => {
    const paused = await startMachine({ guest_agent: false, args: ["-S", "-snapshot"] });
    const refused = await driver.exec?.(
      paused.runId,
      { command: ["true"], terminal: undefined },
      new AbortController().signal,
    );
    expect(refused).toMatchObject({ failure: { message: expect.stringContaining("guest_agent = true") as string } });
  });
});
