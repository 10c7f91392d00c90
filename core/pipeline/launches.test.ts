import { describe, expect, test } from "vitest";
import { type Command, encodeCommand, type Outcome, StateMachine } from "#core/fsm";
import type { Result } from "#core/base";
import { type Job, ParameterizedJobConfig, PeriodicConfig } from "#core/model";
import { empty } from "#core/schema";
import { jobBytes, Store } from "#core/store";
import { sampleGroup, sampleJob } from "#test/models";
import { Launches } from "./mod.ts";

/** A region whose leader looks for due launches every second. */
class Region {
  launches = new Launches();
  nowMs: number;
  readonly #machine = new StateMachine(new Store());
  jobBytesMax = Infinity;
  #index = 0;

  constructor(start: string) {
    this.nowMs = Date.parse(start);
  }

  get store(): Store {
    return this.#machine.store;
  }

  apply(command: Command): Result<Outcome> {
    const entry = encodeCommand(command, { timeMs: this.nowMs, seed: 1, requestId: "" });
    const { changes, outcome } = this.#machine.apply(++this.#index, entry);
    for (const { table, namespace, id } of changes.rows)
      if (table === "periodic_launch") this.launches.update(this.store, namespace, id, this.nowMs);
    return outcome;
  }

  register(id: string, periodic: Partial<PeriodicConfig>, known: Partial<Job> = {}): void {
    const schedule = empty(PeriodicConfig, { enabled: true, specType: "cron", timeZone: "UTC", ...periodic });
    const job = sampleJob({ id, type: "batch", periodic: schedule, ...known });
    const rest = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const payload = { ...rest, job, submission: null, evaluation: null, trackedVersions: 6 };
    this.apply({ name: "jobRegister", payload });
  }

  /** Lets the time pass, and returns the jobs that were launched with the time at which that happened. */
  until(end: string): string[] {
    const launched: string[] = [];
    for (const endMs = Date.parse(end); this.nowMs < endMs; ) {
      this.nowMs += 1000;
      launched.push(...this.look());
    }
    return launched;
  }

  look(): string[] {
    const due = this.launches.takeDue(this.store, this.nowMs, this.jobBytesMax);
    if (due.length === 0) return [];
    const before = new Set([...this.store.jobs.values()].map(({ id }) => id));
    const launches = due.map((launch) => ({ ...launch, evaluationId: `eval-${launch.jobId}-${launch.launchMs}` }));
    this.apply({ name: "periodicLaunches", payload: { launches } });
    const time = new Date(this.nowMs).toISOString().slice(11, 19);
    return [...this.store.jobs.values()].filter(({ id }) => !before.has(id)).map(({ id }) => `${time} ${id}`);
  }

  /** Ends all evaluations of a job without any placement, so that the job is dead. */
  end(id: string): void {
    const evaluations = this.store
      .evaluationsOf("default", id)
      .map((each) => ({ ...each, status: "complete" as const }));
    this.apply({ name: "evaluationUpdate", payload: { evaluations } });
  }

  changeLeader(): void {
    this.launches = new Launches();
    this.launches.start(this.store);
  }
}

const at = (time: string): number => Date.parse(`2026-05-04T${time}Z`) / 1000;

describe("a periodic job", () => {
  test("is launched at each of its times, as a job of its own with the time in its id", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["*/10 * * * *", "15 10 * * *"] });
    expect(region.until("2026-05-04T10:20:30Z")).toEqual([
      `10:10:00 a/periodic-${at("10:10:00")}`,
      `10:15:00 a/periodic-${at("10:15:00")}`,
      `10:20:00 a/periodic-${at("10:20:00")}`,
    ]);
    const child = region.store.job("default", `a/periodic-${at("10:10:00")}`);
    expect(child).toMatchObject({ parentId: "a", periodic: null, status: "pending", name: child?.id });
    expect(region.store.evaluationsOf("default", child?.id ?? "")).toMatchObject([{ triggeredBy: "periodic-job" }]);
    expect(region.store.summary("default", "a")?.children).toEqual({ pending: 3, running: 0, dead: 0 });
  });

  test("is launched once after a period without a leader, however many launches it has missed", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["*/10 * * * *"] });
    region.nowMs = Date.parse("2026-05-04T10:35:00Z");
    region.changeLeader();
    expect(region.look()).toEqual([`10:35:00 a/periodic-${at("10:10:00")}`]);
    region.changeLeader();
    expect(region.until("2026-05-04T10:40:00Z")).toEqual([`10:40:00 a/periodic-${at("10:40:00")}`]);
  });

  test("is not launched while a hundred earlier launches wait for room", () => {
    const region = new Region("2026-05-04T10:00:00Z");
    region.register("a", { specs: ["* * * * * * *"] });
    expect(region.until("2026-05-04T10:03:00Z")).toHaveLength(100);
    region.end(`a/periodic-${at("10:00:01")}`);
    expect(region.until("2026-05-04T10:03:10Z")).toHaveLength(1);
  });

  test("is launched once if two leaders have found the same launch", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["@hourly"] });
    const old = region.launches;
    region.changeLeader();
    expect(region.until("2026-05-04T11:00:00Z")).toHaveLength(1);
    region.launches = old;
    expect(region.look()).toEqual([]);
  });

  test("waits for its running instance if overlaps are prohibited, even under a new leader", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["* * * * *"], prohibitOverlap: true });
    expect(region.until("2026-05-04T10:03:30Z")).toEqual([`10:01:00 a/periodic-${at("10:01:00")}`]);
    region.changeLeader();
    expect(region.until("2026-05-04T10:04:30Z")).toEqual([]);
    region.end(`a/periodic-${at("10:01:00")}`);
    region.changeLeader();
    expect(region.until("2026-05-04T10:05:30Z")).toEqual([`10:05:00 a/periodic-${at("10:05:00")}`]);
  });

  test("is not launched while it is stopped or disabled, and does not catch up on those launches later", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["* * * * *"], enabled: false });
    region.register("b", { specs: ["* * * * *"] });
    const stop = {
      namespace: "default",
      jobId: "b",
      purge: false,
      evaluation: null,
      noShutdownDelay: false,
      trackedVersions: 6,
    };
    region.apply({ name: "jobDeregister", payload: stop });
    expect(region.until("2026-05-04T10:05:30Z")).toEqual([]);
    region.register("a", { specs: ["* * * * *"] });
    region.register("b", { specs: ["* * * * *"] });
    expect(region.until("2026-05-04T10:06:00Z")).toEqual([
      `10:06:00 a/periodic-${at("10:06:00")}`,
      `10:06:00 b/periodic-${at("10:06:00")}`,
    ]);
  });

  test("follows a new schedule from the time of the change", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["@yearly"] });
    region.nowMs = Date.parse("2026-05-04T12:30:00Z");
    region.register("a", { specs: ["@hourly"] });
    region.changeLeader();
    expect(region.until("2026-05-04T13:00:00Z")).toEqual([`13:00:00 a/periodic-${at("13:00:00")}`]);
  });

  test("continues after a clock was wrong by years", () => {
    const region = new Region("2036-05-04T10:00:30Z");
    region.register("a", { specs: ["@hourly"] });
    region.nowMs = Date.parse("2026-05-04T10:30:00Z");
    region.changeLeader();
    expect(region.until("2026-05-04T12:00:00Z")).toHaveLength(2);
  });

  test("continues when a clock that was ahead is corrected, and does not repeat the early launches", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["*/10 * * * *"] });
    region.nowMs = Date.parse("2026-05-04T10:35:00Z");
    expect(region.until("2026-05-04T10:40:00Z")).toEqual([
      `10:35:01 a/periodic-${at("10:10:00")}`,
      `10:40:00 a/periodic-${at("10:40:00")}`,
    ]);
    region.nowMs = Date.parse("2026-05-04T10:06:00Z");
    region.changeLeader();
    expect(region.until("2026-05-04T10:50:00Z")).toEqual(
      ["10:20:00", "10:30:00", "10:50:00"].map((time) => `${time} a/periodic-${at(time)}`),
    );
  });

  test("is launched on schedule even if it was launched by hand in the same second", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["@hourly"] });
    region.nowMs = Date.parse("2026-05-04T11:00:00Z");
    const launch = { namespace: "default", jobId: "a", launchMs: region.nowMs, afterMs: 0, isForced: true };
    region.apply({ name: "periodicLaunches", payload: { launches: [{ ...launch, evaluationId: "1" }] } });
    region.changeLeader();
    expect(region.look()).toEqual([`11:00:00 a/periodic-${at("11:00:01")}`]);
  });

  test("that is also parameterized passes its schedule on to each dispatched job", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["@hourly"] }, { parameterizedJob: empty(ParameterizedJobConfig) });
    expect(region.until("2026-05-04T11:00:00Z")).toEqual([]);
    const rest = { payload: null, meta: null, priority: 0, idempotencyToken: "", evaluationId: "1" };
    region.apply({ name: "jobDispatch", payload: { ...rest, namespace: "default", jobId: "a", suffix: "x" } });
    expect(region.until("2026-05-04T12:00:00Z")).toEqual([`12:00:00 a/dispatch-x/periodic-${at("12:00:00")}`]);
    expect(region.store.evaluations.size).toBe(1);
  });

  test("can be launched by hand, even twice in a second and in spite of running instances", () => {
    const region = new Region("2026-05-04T10:00:30Z");
    region.register("a", { specs: ["@yearly"], prohibitOverlap: true });
    const launch = { namespace: "default", jobId: "a", launchMs: region.nowMs, afterMs: 0, isForced: true };
    const force = (jobId: string, evaluationId: string) =>
      region.apply({ name: "periodicLaunches", payload: { launches: [{ ...launch, jobId, evaluationId }] } });
    expect(force("a", "1")).toMatchObject({ value: { child: { id: `a/periodic-${at("10:00:30")}` } } });
    expect(force("a", "2")).toMatchObject({ value: { child: { id: `a/periodic-${at("10:00:31")}` } } });
    expect(force("b", "3")).toMatchObject({ failure: { message: "job not found" } });
  });
});

test("10,000 periodic jobs cost nothing until they are due, and then all of them are launched", () => {
  const region = new Region("2026-05-04T10:59:00Z");
  const periodic = empty(PeriodicConfig, { enabled: true, specs: ["@hourly"] });
  for (let number = 0; number < 10_000; number++) region.store.putJob(sampleJob({ id: `j${number}`, periodic }));
  region.changeLeader();
  const take = () => region.launches.takeDue(region.store, region.nowMs);
  for (let tick = 0; tick < 20; tick++) expect(take()).toEqual([]);
  region.nowMs += 60_000;
  const ids = new Set<string>();
  for (let due = take(); due.length > 0; due = take()) for (const { jobId } of due) ids.add(jobId);
  expect(ids.size).toBe(10_000);
});

test("jobs with many expressions are loaded and launched in smaller batches", () => {
  const region = new Region("2026-05-04T10:00:30Z");
  for (let count = 0; count < 25; count++) region.register(`job-${count}`, { specs: Array(50).fill("* * * * *") });
  const batches = () => [1, 2, 3].map(() => region.launches.takeDue(region.store, region.nowMs).length);
  region.nowMs += 60_000;
  expect(batches()).toEqual([10, 10, 5]);
  region.launches = new Launches();
  region.launches.start(region.store);
  expect(batches()).toEqual([10, 10, 5]);
});

test("large jobs are launched in small batches, and only until their namespace has used its share", () => {
  const region = new Region("2026-05-04T10:00:30Z");
  const taskGroups = Array.from({ length: 3000 }, (_, at) => sampleGroup({ name: `g${at}`, count: 0 }));
  for (const id of ["a", "b", "c"]) region.register(id, { specs: ["* * * * * * *"] }, { taskGroups });
  region.store.putJob({ ...(region.store.job("default", "a") as Job), namespace: "other", taskGroups: [] });
  region.changeLeader();
  region.jobBytesMax = 12 * jobBytes(region.store.job("default", "a") as Job);
  const launched = () => region.until(new Date(region.nowMs + 1000).toISOString()).map((line) => line.slice(9, 10));
  const rounds = Array.from({ length: 12 }, launched);
  expect(Math.max(...rounds.map(({ length }) => length))).toBeLessThan(4);
  expect([...region.store.jobs.values("default")].length).toBe(6);
  expect(rounds.at(-1)).toEqual(["a"]);
});
