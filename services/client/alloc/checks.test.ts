import { Socket } from "node:net";
import { PassThrough, Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { err, ok } from "#core/base";
import type { WatchedCheck } from "#core/consul";
import { afterAnswer, type Check, newCheckState, type Probe } from "#core/discovery";
import { Prober } from "#client/checks";
import type { Driver } from "#client/driver/contract";
import { ManualTime } from "#test/clients";
import { AllocChecks } from "./checks.ts";
import type { AllocEnvironment } from "./contract.ts";
import { repeatScript } from "./script-check.ts";

test.each(["tcp", "http"])("a %s check does not fail because the agent cannot open a socket", async (kind) => {
  const spy = vi.spyOn(Socket.prototype, "connect").mockImplementation(function (this: Socket) {
    setImmediate(() => this.destroy(Object.assign(new Error("connect EMFILE"), { code: "EMFILE" })));
    return Object.assign(this, { connecting: true });
  });
  onTestFinished(() => spy.mockRestore());
  const time = new ManualTime();
  const probe = { kind, address: "127.0.0.1", port: 1, method: "GET", path: "/", headers: {} } as Probe;
  const answer = await new Prober(time).ask(probe, 1000, new AbortController().signal);
  const check = { intervalMs: 1000, restart: { limit: 1, graceMs: 0 } } as Check;
  const state = afterAnswer(check, newCheckState(check, 0, true), answer, 60_000, 60_000);
  expect(state).toMatchObject({ status: "success", failures: 0, output: expect.stringContaining("EMFILE") });
});

test.each([
  ["EMFILE", []],
  ["EAGAIN", []],
  ["ENOMEM", []],
  ["ENOENT", ["critical"]],
])("a script check that cannot start because of %s reports %j", async (code, expected) => {
  const [timers, stop, statuses] = [new ManualTime(), new AbortController(), [] as string[]];
  const driver: Partial<Driver> = { exec: () => Promise.resolve(err("io", `spawn /bin/sh ${code}`)) };
  const check: Partial<WatchedCheck> = { script: { task: "main", command: [] }, timeoutMs: 1000, intervalMs: 1000 };
  void repeatScript(check as WatchedCheck, {
    timers,
    signal: stop.signal,
    liveTasks: () => [{ task: "main", runId: "run", driver: driver as Driver }],
    report: ({ Status }) => statuses.push(Status),
  });
  await timers.pass(500);
  stop.abort();
  expect(statuses).toEqual(expected);
});

const AWAY = err("unavailable", "the daemon does not answer");
const session = (code: number) => {
  const streams = {
    stdin: new PassThrough(),
    stdout: Readable.from([Buffer.from(AWAY.failure.message)]),
    stderr: new PassThrough(),
  };
  return Promise.resolve(ok({ ...streams, exited: Promise.resolve(code), resize: () => undefined }));
};

test.each<[string, NonNullable<Driver["exec"]>]>([
  ["cannot start", () => Promise.resolve(err("io", "the connection was reset"))],
  ["is cut off", () => session(137)],
  ["hangs", () => new Promise(() => undefined)],
])("a script check that %s fails only if its driver answers", async (_, exec) => {
  const [timers, stop, statuses] = [new ManualTime(), new AbortController(), [] as string[]];
  const driver: Partial<Driver> = { exec, confirm: () => Promise.resolve(AWAY) };
  const check: Partial<WatchedCheck> = { script: { task: "main", command: [] }, timeoutMs: 1000, intervalMs: 1000 };
  void repeatScript(check as WatchedCheck, {
    timers,
    signal: stop.signal,
    liveTasks: () => [{ task: "main", runId: "run", driver: driver as Driver }],
    report: ({ Status }) => statuses.push(Status),
  });
  for (let step = 0; step < 10; step++) await timers.pass(500);
  expect(statuses).toEqual([]);
  driver.confirm = () => Promise.resolve(ok(undefined));
  for (let step = 0; step < 10; step++) await timers.pass(500);
  stop.abort();
  expect(statuses).toContain("critical");
});

test("an allocation is told only of the answers that change its health or the readiness of a service", async () => {
  const [time, changed, passing] = [new ManualTime(), vi.fn(), new Set([0, 1])];
  const prober: Pick<Prober, "ask"> = {
    ask: async ({ port }) => ({ isPassing: passing.has(port), statusCode: 0, output: "" }),
  };
  const environment = { clock: time, timers: time, prober } as unknown as AllocEnvironment;
  const checks = new AllocChecks(environment, { changed, restart: vi.fn(), upMs: () => 0 });
  const checkOf = (index: number) =>
    ({
      id: `${index}`,
      serviceKey: "web",
      isAwaited: index % 2 === 0,
      probe: { port: index % 2 },
      intervalMs: 1000,
    }) as Check;
  checks.update(
    Array.from({ length: 100 }, (_, index) => checkOf(index)),
    () => true,
  );
  await time.pass(2000);
  passing.delete(1);
  await time.pass(2000);
  expect([changed.mock.calls.length, [...checks.notReady], checks.health.trouble]).toEqual([1, ["web"], undefined]);
  passing.delete(0);
  await time.pass(2000);
  expect(changed).toHaveBeenCalledTimes(2);
  passing.add(0).add(1);
  await time.pass(2000);
  expect([changed.mock.calls.length, checks.notReady.size]).toEqual([4, 0]);
});
