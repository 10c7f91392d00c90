import { describe, expect, test } from "vitest";
import { Allocation, CheckRestart, Service, ServiceCheck, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleTask } from "#test/models";
import { afterAnswer, type Check, type CheckState, checksOf, isRestartDue, newCheckState, nextCheckMs } from "./mod.ts";

const SECOND_NS = 1e9;
const everything = { group: true, tasks: ["main"] };

const httpCheck = (known: Partial<ServiceCheck> = {}): ServiceCheck =>
  empty(ServiceCheck, {
    name: "alive",
    type: "http",
    path: "health",
    intervalNs: 10 * SECOND_NS,
    timeoutNs: 2 * SECOND_NS,
    onUpdate: "require_healthy",
    ...known,
  });

const serviceWith = (...checks: readonly ServiceCheck[]): Service =>
  empty(Service, { name: "web", provider: "nomad", portLabel: "8080", checks });

function checksIn(group: Partial<TaskGroup>): Check[] {
  const resolve = (text: string): string => text.replace("${WHERE}", "there");
  return checksOf({
    allocation: empty(Allocation),
    group: sampleGroup(group),
    serving: everything,
    nodeAddress: "10.0.0.9",
    resolve,
  });
}

test("a check probes the port of its service unless it names another", () => {
  const checks = [
    httpCheck({ header: { Host: ["${WHERE}"] }, method: "HEAD", protocol: "https", tlsSkipVerify: true }),
    empty(ServiceCheck, {
      name: "alive",
      type: "tcp",
      portLabel: "9090",
      onUpdate: "ignore",
      initialStatus: "passing",
    }),
  ];
  const [http, tcp] = checksIn({ services: [serviceWith(...checks)] });
  expect(http).toMatchObject({
    id: "group-web-web-8080-alive",
    isAwaited: true,
    intervalMs: 10_000,
    timeoutMs: 2000,
    initialStatus: "pending",
    probe: {
      address: "10.0.0.9",
      port: 8080,
      path: "/health",
      method: "HEAD",
      isTls: true,
      headers: { Host: ["there"] },
    },
  });
  expect(tcp).toMatchObject({
    id: "group-web-web-8080-alive-2",
    isAwaited: false,
    initialStatus: "success",
    probe: { kind: "tcp", address: "10.0.0.9", port: 9090 },
  });
});

test("check_restart restarts the task of the service, the named task, or all main tasks", () => {
  const restart = httpCheck({ checkRestart: empty(CheckRestart, { limit: 3, graceNs: SECOND_NS }) });
  const ofTask = sampleTask({ services: [serviceWith(restart)] });
  const ofGroup = [serviceWith(restart, { ...restart, taskName: "db" }, httpCheck())];
  expect(checksIn({ services: ofGroup, tasks: [ofTask] }).map((check) => check.restart?.tasks)).toEqual([
    [],
    ["db"],
    undefined,
    ["main"],
  ]);
});

type Answer = readonly [atMs: number, says: string];

describe("the state of a check", () => {
  const [check] = checksIn({
    services: [serviceWith(httpCheck({ checkRestart: empty(CheckRestart, { limit: 2, graceNs: 5 * SECOND_NS }) }))],
  }) as [Check];

  /** Applies the answers in order. Each is a time, and `ok` or the reason for a failure. The tasks start at time 0. */
  function play(...answers: readonly Answer[]): CheckState {
    return answers.reduce(
      (state, [atMs, output]) =>
        afterAnswer(check, state, { isPassing: output === "ok", statusCode: 0, output }, atMs, atMs),
      newCheckState(check, 0),
    );
  }

  test("stays pending despite failures while the service starts", () => {
    const starting = play([100, "refused"], [1200, "refused"]);
    expect(starting).toMatchObject({ status: "pending", output: "refused", failures: 0 });
    expect(nextCheckMs(check, starting, 1200)).toBe(1000);
    const started = play([100, "refused"], [1200, "ok"]);
    expect(started).toMatchObject({ status: "success", passingSinceMs: 1200 });
    expect(nextCheckMs(check, started, 1200)).toBe(10_000);
  });

  test("fails at once after an agent restart, but counts towards a restart only after the first interval", () => {
    const refused = { isPassing: false, statusCode: 0, output: "refused" };
    const taken = afterAnswer(check, newCheckState(check, 0, true), refused, 100, 100);
    expect(taken).toMatchObject({ status: "failure", failures: 0 });
    expect(afterAnswer(check, taken, refused, 10_000, 60_000).failures).toBe(1);
  });

  test("is a failure if the service has not answered after the first interval", () => {
    expect(play([10_000, "refused"])).toMatchObject({ status: "failure", failures: 1 });
  });

  test("says since when the check has passed without interruption", () => {
    expect(play([0, "ok"], [10_000, "ok"]).passingSinceMs).toBe(0);
    expect(play([0, "ok"], [10_000, "500"]).passingSinceMs).toBeUndefined();
    expect(play([0, "ok"], [10_000, "500"], [20_000, "ok"]).passingSinceMs).toBe(20_000);
  });

  test("asks for a restart when consecutive failures reach the limit", () => {
    const due = (...answers: readonly Answer[]) => isRestartDue(check, play(...answers));
    expect(due([0, "ok"], [10_000, "500"])).toBe(false);
    expect(due([0, "ok"], [10_000, "500"], [20_000, "500"])).toBe(true);
    expect(due([0, "ok"], [10_000, "500"], [20_000, "ok"], [30_000, "500"])).toBe(false);
  });

  test("does not count failures in the grace period or while the task does not run", () => {
    const failing = play([0, "ok"], [10_000, "500"]);
    const answer = { isPassing: false, statusCode: 500, output: "500" };
    for (const upMs of [4_999, undefined])
      expect(afterAnswer(check, failing, answer, 20_000, upMs)).toMatchObject({ status: "failure", failures: 0 });
  });
});
