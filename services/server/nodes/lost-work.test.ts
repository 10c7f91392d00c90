/** Runs the real task machines against the real leader, for each way in which a node can return with batch work. */
import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import type { Command } from "#core/fsm";
import {
  DisconnectStrategy,
  EphemeralDisk,
  type Job,
  ReschedulePolicy,
  Resources,
  RestartPolicy,
  type Task,
  type TaskGroup,
} from "#core/model";
import { packReport } from "#core/rpc";
import { AllocMachine, type AllocSnapshot, type TaskSpec, taskSpec } from "#core/runner";
import { empty } from "#core/schema";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const LIMITS = { maxKillTimeoutNs: 30e9, defaultKillSignal: "SIGTERM", localTimeZone: () => "UTC" };
const RULES = { shutdownDelayNs: 0, maxRunDurationNs: 0 };

const main = sampleTask({ name: "main" });
const other = (hook: "prestart" | "poststart" | "poststop", sidecar = false): Task =>
  sampleTask({ name: "other", lifecycle: { hook, sidecar } });
const lifecycles = new Map<string, Task[]>([
  ["no other task", [main]],
  ["a poststop task", [main, other("poststop")]],
  ["a poststart task", [main, other("poststart")]],
  ["a prestart sidecar", [main, other("prestart", true)]],
  ["a poststart sidecar", [main, other("poststart", true)]],
  ["a leader", [{ ...main, leader: true }, sampleTask({ name: "other" })]],
]);

/** A region whose first node runs the only allocation of a job. */
class Region extends ManualLeader {
  readonly #specs: readonly TaskSpec[];
  readonly #job: Job;
  /** The numbers of the nodes that send heartbeats. */
  readonly #present = new Set<number>();
  #machine: AllocMachine;

  constructor(type: Job["type"], known: Partial<TaskGroup>) {
    super();
    const group = sampleGroup({ count: 1, update: null, ...known });
    this.#job = sampleJob({ type, taskGroups: [group] });
    this.#specs = (group.tasks ?? []).map((task) => taskSpec(this.#job, group, task, LIMITS));
    this.#machine = new AllocMachine(this.#specs, RULES, new Prng(1), 1);
  }

  get statuses(): string[] {
    const { allocations } = this.store;
    return this.#slots.map((slot) => `${allocations.desiredAt(slot)} ${allocations.clientAt(slot)}`);
  }

  get #slots(): number[] {
    return this.store.allocations.ofJob("default", "web");
  }

  async start(): Promise<void> {
    this.leader.lead(true);
    await this.pass(2);
    await this.join(1);
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const evaluation = sampleEvaluation({ type: this.#job.type });
    const payload = { ...options, job: this.#job, evaluation, submission: null, trackedVersions: 6 };
    await this.propose({ name: "jobRegister", payload });
    await this.pass(2);
    this.#machine.begin(1);
    this.#startDue();
    await this.report();
  }

  async join(number: number): Promise<void> {
    await this.nodes.register(sampleNode(number));
    if (number === 1 && this.#slots.length > 0) await this.report();
    this.#present.add(number);
    await this.pass(4);
  }

  async loseNode(number = 1): Promise<void> {
    this.#present.delete(number);
    await this.pass(60);
  }

  async pass(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 2) {
      for (const number of this.#present) await this.nodes.heartbeat(sampleNode(number).id, "s", "ready");
      await this.clock.pass(2000);
    }
  }

  restartAgent(): void {
    const stored = JSON.parse(JSON.stringify(this.#machine.snapshot())) as AllocSnapshot;
    this.#machine = new AllocMachine(this.#specs, RULES, new Prng(1), 1, stored);
    this.#machine.resume(1);
  }

  stop(): void {
    this.#machine.stop(false, 1);
  }

  exit(task: string, code = 0): void {
    const exit = { code, signal: 0, oomKilled: false };
    if (this.#machine.task(task)) this.#machine.step(task, { kind: "exited", exit }, 1);
    this.#startDue();
  }

  async report(position = 0): Promise<void> {
    const { status: clientStatus, description: clientDescription } = this.#machine.status();
    const id = this.store.allocations.idAt(this.#slots[position] as number);
    const news = { id, clientStatus, clientDescription, deploymentStatus: null, networkStatus: null };
    const report = packReport({ ...news, taskStates: this.#machine.taskStates() });
    const written = this.nodes.report(sampleNode(1).id, "s", [report]);
    await this.clock.pass(60);
    expect(await written).toMatchObject({ ok: true });
  }

  #startDue(): void {
    const task = [...this.#machine.tasks].find(({ phase }) => phase === "preparing");
    if (!task) return;
    this.#machine.step(task.spec.name, { kind: "prepared" }, 1);
    this.#machine.step(task.spec.name, { kind: "started", run: task.run }, 1);
    this.#startDue();
  }
}

const waitFor = (seconds: number): DisconnectStrategy =>
  empty(DisconnectStrategy, { lostAfterNs: seconds * 1e9, replace: true, reconcile: "keep_replacement" });
const disconnects = new Map([
  ["no disconnect block", null],
  ["a disconnect block that has expired", waitFor(5)],
  ["a disconnect block that still waits", waitFor(3600)],
]);
const moments = ["before the node is lost", "while the node is away", "right after a late report"] as const;

const cases = (["batch", "sysbatch"] as const).flatMap((type) =>
  [...disconnects.keys()].flatMap((block) =>
    moments.flatMap((moment) => ["killed", "cut off"].map((fault) => ({ type, block, moment, fault }))),
  ),
);

describe.each([...lifecycles])("a group with %s", (_, tasks) => {
  test.each(cases)("runs once: $type, $block, agent $fault, main task ends $moment", async (each) => {
    const region = new Region(each.type, { tasks, disconnect: disconnects.get(each.block) ?? null });
    await region.start();
    if (each.moment === "before the node is lost") region.exit("main");
    await region.report();
    await region.loseNode();
    if (each.fault === "killed") region.restartAgent();
    if (each.moment === "right after a late report") {
      await region.nodes.register(sampleNode(1));
      await region.report();
    }
    region.exit("main");
    await region.join(1);
    expect(region.statuses).toHaveLength(1);
    region.exit("other");
    await region.report();
    await region.pass(4);
    expect(region.statuses).toEqual(["run complete"]);
  });

  test.each([...disconnects])("is not replaced if its node dies after reporting the work: %s", async (_, block) => {
    const disconnect = block && { ...block, lostAfterNs: Math.min(block.lostAfterNs, 90e9) };
    const region = new Region("batch", { tasks, disconnect });
    await region.start();
    await region.join(2);
    region.exit("main");
    await region.report();
    await region.loseNode();
    await region.pass(90);
    expect(region.statuses).toEqual(["run complete"]);
    expect(region.store.job("default", "web")?.status).toBe("dead");
  });

  test("is kept instead of its replacement if its work is finished", async () => {
    const region = new Region("batch", { tasks, disconnect: waitFor(3600) });
    await region.start();
    await region.join(2);
    await region.loseNode();
    region.exit("main");
    await region.join(1);
    expect(region.statuses).toEqual([expect.stringMatching(/^run /), "stop pending"]);
  });
});

test("work runs again if its main task exits with 0 only because it was stopped", async () => {
  const region = new Region("batch", { tasks: [main, other("poststop")] });
  await region.start();
  await region.loseNode();
  region.stop();
  region.exit("main");
  await region.join(1);
  expect(region.statuses).toEqual(["stop lost", "run pending"]);
});

test("work runs again if a drain has interrupted it just before its node was lost", async () => {
  const region = new Region("batch", { tasks: [main] });
  await region.start();
  const { id: nodeId } = sampleNode(1);
  const drainSpec = { deadlineNs: -1, ignoreSystemJobs: false };
  await region.nodeChanges.drain(nodeId, { nodeId, drainSpec, markEligible: false, meta: null }, "");
  await region.pass(2);
  region.stop();
  region.exit("main");
  await region.loseNode();
  await region.join(1);
  await region.join(2);
  expect(region.statuses).toEqual(["stop lost", "run pending"]);
});

test.each(["before", "after"])("work runs once if its replacement is lost too, %s its node returns", async (moment) => {
  const region = new Region("batch", { tasks: [main] });
  await region.start();
  await region.join(2);
  await region.loseNode();
  region.exit("main");
  if (moment === "after") await region.join(1);
  await region.loseNode(2);
  await region.join(1);
  expect(region.statuses).toEqual(["stop complete", "stop lost"]);
  expect(region.store.job("default", "web")?.status).toBe("dead");
});

test.each([
  ["once if it finishes before", false, ["run complete"]],
  ["again if it ends only after", true, ["stop complete", "run pending"]],
])("work runs %s the stop of a drain reaches its node", async (_, isStopped, statuses) => {
  const region = new Region("batch", { tasks: [main] });
  await region.start();
  const { id: nodeId } = sampleNode(1);
  const drainSpec = { deadlineNs: -1, ignoreSystemJobs: false };
  await region.nodeChanges.drain(nodeId, { nodeId, drainSpec, markEligible: false, meta: null }, "");
  await region.pass(2);
  if (isStopped) region.stop();
  region.exit("main");
  await region.report();
  await region.pass(2);
  expect(region.store.job("default", "web")?.status).toBe(isStopped ? "pending" : "dead");
  await region.join(2);
  expect(region.statuses).toEqual(statuses);
});

test("work runs again if only one of its main tasks has finished", async () => {
  const region = new Region("batch", { tasks: [main, sampleTask({ name: "other" })] });
  await region.start();
  await region.loseNode();
  region.exit("main");
  await region.join(1);
  expect(region.statuses).toEqual(["stop lost", "run pending"]);
});

describe("work that fails while its node is down", () => {
  const restartPolicy = empty(RestartPolicy, { attempts: 0, mode: "fail" });
  const tasks = [main, other("poststop")].map((task) => ({ ...task, restartPolicy }));

  async function lostRegion(attempts: number): Promise<Region> {
    const rules = { attempts, intervalNs: 3600e9, delayNs: 30e9, delayFunction: "constant" };
    const region = new Region("batch", { tasks, restartPolicy, reschedulePolicy: empty(ReschedulePolicy, rules) });
    await region.start();
    await region.loseNode();
    return region;
  }

  test.each([
    [0, ["run failed"]],
    [1, ["stop failed", "run pending"]],
  ])("follows its reschedule policy of %i attempts", async (attempts, statuses) => {
    const region = await lostRegion(attempts);
    region.exit("main", 1);
    await region.join(1);
    expect(region.statuses).toEqual(["run failed"]);
    expect(region.store.summary("default", "web")?.summary?.web).toMatchObject({ failed: 1, complete: 0, lost: 0 });
    await region.pass(40);
    expect(region.statuses).toEqual(statuses);
  });

  test("runs again without an attempt left if it was stopped, and only its poststop task has failed", async () => {
    const region = await lostRegion(0);
    region.stop();
    region.exit("main");
    region.exit("other", 1);
    await region.join(1);
    expect(region.statuses).toEqual(["stop failed", "run pending"]);
  });
});

/** A region whose log keeps the order of its entries, and applies each of them only when the test says so. */
class SlowRegion extends Region {
  isSlow = false;
  readonly waiting: (() => void)[] = [];

  override async propose(command: Command): ReturnType<Region["propose"]> {
    if (this.isSlow) await new Promise<void>((resolve) => this.waiting.push(resolve));
    return super.propose(command);
  }

  async applyAll(): Promise<void> {
    while (this.waiting.length > 0) {
      this.waiting.shift()?.();
      await this.clock.pass(100);
    }
  }
}

test("work runs once if its end waits for the log behind the entry that marks its node as down", async () => {
  const region = new SlowRegion("batch", { tasks: [main] });
  await region.start();
  region.isSlow = true;
  await region.loseNode();
  region.exit("main");
  const reported = region.report();
  await region.clock.pass(100);
  await region.applyAll();
  await reported;
  expect(region.statuses).toEqual(["run complete"]);
});

test("work runs once if it ends while the earlier entries of a large plan wait for the log", async () => {
  const count = 260;
  const tasks = [{ ...main, resources: empty(Resources, { cpu: 1, memoryMb: 10 }) }];
  const region = new SlowRegion("batch", { count, tasks, ephemeralDisk: empty(EphemeralDisk, { sizeMb: 1 }) });
  await region.start();
  region.isSlow = true;
  await region.loseNode();
  region.waiting.shift()?.();
  await region.clock.pass(100);
  region.exit("main");
  const reported = region.report(count - 1);
  await region.clock.pass(100);
  await region.applyAll();
  await reported;
  expect(region.statuses).toEqual([...Array<string>(count - 1).fill("stop lost"), "run complete"]);
});

test.each(["batch", "sysbatch"] as const)("lost %s work stays complete if its poststop task fails", async (type) => {
  const restartPolicy = empty(RestartPolicy, { attempts: 0, mode: "fail" });
  const region = new Region(type, { tasks: [main, { ...other("poststop"), restartPolicy }], restartPolicy });
  await region.start();
  region.exit("main");
  await region.report();
  await region.loseNode();
  expect(region.statuses).toEqual(["run complete"]);
  region.exit("other", 1);
  await region.join(1);
  expect(region.statuses).toEqual(["run complete"]);
});

test.each([
  ["before", "stop lost"],
  ["after", "run complete"],
])("finished work runs once if its node is drained %s it dies", async (moment, status) => {
  const region = new Region("batch", { tasks: [main, other("poststop")], disconnect: waitFor(3600) });
  const { id: nodeId } = sampleNode(1);
  const drain = async (): Promise<void> => {
    const drainSpec = { deadlineNs: -1, ignoreSystemJobs: false };
    await region.nodeChanges.drain(nodeId, { nodeId, drainSpec, markEligible: false, meta: null }, "");
    await region.pass(2);
  };
  await region.start();
  if (moment === "before") await drain();
  region.exit("main");
  await region.report();
  await region.loseNode();
  if (moment === "after") await drain();
  await region.join(2);
  expect(region.statuses).toEqual([status]);
});
