import { describe, expect, test } from "vitest";
import {
  defaultSchedulerConfiguration,
  FAILING_CHECK_DETAIL,
  type Job,
  type JobExplanation,
  MAX_RUN_EXCEEDED,
  newEvaluation,
  OfferedService,
  ParameterizedJobConfig,
  PeriodicConfig,
  ReschedulePolicy,
  Service,
  TaskEvent,
  TaskState,
  UpdateStrategy,
} from "#core/model";
import { packReport } from "#core/rpc";
import { withoutPauses } from "#core/scheduler";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { regionBook, RolloutWorld, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { explainJob } from "#core/why";

const START_MS = 1_700_000_000_000;

function explain(store: Store, nowMs: number): JobExplanation {
  const steps = explainJob(store, store.job("default", "web") as Job, { group: undefined, node: undefined }, nowMs);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Returns the summary, and each wait with its remedy. Ids are left out. */
function linesOf({ summary, waits }: JobExplanation): string[] {
  const lines = (waits ?? []).map(({ message, remedy }) => `${message} ${remedy}`);
  return [summary, ...lines].map((line) => line.replaceAll(/\b[\da-f]{8}\b/g, "ID"));
}

const ask = (world: RolloutWorld): string[] => linesOf(explain(world.store, START_MS + world.seconds * 1000));

/** Creates a service job with this number of allocations. Changing `text` forces new allocations. */
function web(text: string, count: number, update: Partial<UpdateStrategy> = {}): Job {
  const strategy = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, ...update });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update: strategy })] });
}

function running(count: number, update: Partial<UpdateStrategy> = {}): RolloutWorld {
  const world = new RolloutWorld(3);
  world.register(web("one", count, update));
  return world.pass(11);
}

describe("the explanation of a job that needs no node", () => {
  const askStored = (known: Partial<Job>): JobExplanation => {
    const book = regionBook([sampleNode(1)], [sampleJob(known)]);
    return explain(book.store, START_MS);
  };

  test("says that the job is stopped", () => {
    expect(linesOf(askStored({ stop: true }))).toEqual([
      "The job is stopped.",
      "The job is stopped. Start it again with `drover job start web`.",
    ]);
  });

  test("says that allocations of a stopped job have not ended", () => {
    const { store } = running(2);
    store.putJob({ ...(store.job("default", "web") as Job), stop: true });
    expect(explain(store, START_MS).summary).toBe("The job is stopped, but 2 allocations have not ended yet.");
  });

  test("says that the job waits for its schedule", () => {
    const periodic = empty(PeriodicConfig, { enabled: true, spec: "0 0 * * *", specType: "cron" });
    const { summary, waits } = askStored({ type: "batch", periodic });
    expect(summary).toBe("The job waits for its schedule.");
    expect(waits).toMatchObject([
      { remedy: "Launch it now with `drover job periodic force web`.", untilMs: Date.parse("2023-11-15T00:00:00Z") },
    ]);
  });

  test("says that the job waits to be dispatched", () => {
    const { waits } = askStored({ type: "batch", parameterizedJob: empty(ParameterizedJobConfig) });
    expect(waits).toMatchObject([{ kind: "parameterized", remedy: "Dispatch it with `drover job dispatch web`." }]);
  });

  test("says that a group has a count of 0", () => {
    expect(linesOf(askStored({ taskGroups: [sampleGroup({ count: 0 })] }))).toEqual([
      "The job asks for no allocations.",
      'Task group "web" has the count 0. Start an allocation with `drover job scale web web 1`.',
    ]);
  });
});

test.each([
  ["batch", "The job is complete."],
  ["sysbatch", "The job is complete."],
  ["system", "The only allocation runs."],
  ["service", "The only allocation runs."],
])("a %s job that is running or complete waits for nothing", (type, summary) => {
  const book = regionBook([sampleNode(1)], [sampleJob({ type })]);
  book.run({ type });
  book.report("running", book.slots());
  if (type.endsWith("batch")) book.report("complete", book.slots());
  expect(linesOf(explain(book.store, book.nowMs()))).toEqual([summary]);
});

test("a job that was stopped at its max_run_duration is not called complete", () => {
  const job = sampleJob({ type: "batch", taskGroups: [sampleGroup({ maxRunDurationNs: 60e9 })] });
  const book = regionBook([sampleNode(1)], [job]);
  book.run({ type: "batch" });
  const id = book.store.allocations.idAt(book.slots()[0] as number);
  const blank = { taskStates: null, deploymentStatus: null, networkStatus: null };
  const reports = [packReport({ id, clientStatus: "complete", clientDescription: MAX_RUN_EXCEEDED, ...blank })];
  book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: [] } });
  expect(linesOf(explain(book.store, book.nowMs()))).toEqual([
    "The job has ended, but 1 allocation was stopped at its max_run_duration.",
  ]);
});

describe("the explanation of a job that the scheduler has not processed", () => {
  function waiting(): ReturnType<typeof regionBook> {
    const book = regionBook([sampleNode(1)], [sampleJob()]);
    const evaluation = newEvaluation(sampleJob(), "job-register", { id: sampleNode(7).id, nowMs: book.nowMs() });
    book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
    return book;
  }

  test("names the pending evaluation", () => {
    const book = waiting();
    expect(linesOf(explain(book.store, book.nowMs()))).toEqual([
      "The only allocation does not run.",
      "Evaluation ID of the job has not been processed yet. The scheduler takes it as soon as it can. Look at it with `drover eval status ID`.",
    ]);
  });

  test("says that the schedulers are paused", () => {
    const book = waiting();
    const configuration = { ...defaultSchedulerConfiguration(), pauseEvalBroker: true };
    book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
    expect(linesOf(explain(book.store, book.nowMs()))).toEqual([
      "The only allocation does not run.",
      "The schedulers of the region are paused. Let them continue with `drover operator scheduler set-config -pause-eval-broker=false`.",
    ]);
  });

  test("suggests an evaluation if there is room now and none is pending", () => {
    const book = regionBook([sampleNode(1)], [sampleJob()]);
    expect(linesOf(explain(book.store, book.nowMs()))).toEqual([
      "The only allocation does not run.",
      "There is room for 1 allocation now, but the scheduler has not used it yet. Let it do so at once with `drover job eval web`.",
    ]);
  });
});

describe("the explanation of a job that is being rolled out", () => {
  test("is only a summary once everything runs", () => {
    expect(ask(running(3))).toEqual(["All 3 allocations run."]);
  });

  test("names an allocation that is starting", () => {
    const world = new RolloutWorld(3);
    world.register(web("one", 1));
    expect(ask(world)).toEqual([
      "The only allocation does not run.",
      expect.stringMatching(/^Allocation ID has a place on node node-\d but does not run yet\./),
    ]);
  });

  test("says that max_parallel holds back the remaining allocations", () => {
    const world = running(3);
    world.register(web("two", 3));
    expect(ask(world)).toContain(
      '2 allocations of group "web" wait for their turn: max_parallel = 1. The next ones are replaced when the new allocations are healthy. Follow that with `drover deployment status ID`.',
    );
  });

  test("uses the singular when only one allocation waits", () => {
    const world = running(2);
    world.register(web("two", 2));
    expect(ask(world)).toContainEqual(
      expect.stringContaining('1 allocation of group "web" waits for its turn: max_parallel = 1.'),
    );
  });

  test("says that the job waits for its canaries, and then for their promotion", () => {
    const world = running(2, { canary: 1 });
    world.register(web("two", 2, { canary: 1 }));
    expect(ask(world)).toContain(
      'Group "web" waits for its canaries: 0 of 1 are healthy. The rollout continues when all of them are healthy.',
    );
    world.pass(15);
    expect(ask(world)).toContain(
      'The canaries of group "web" are healthy and wait for their promotion. Promote them with `drover job promote web`.',
    );
  });

  test("says that the deployment has failed", () => {
    const world = running(2);
    world.fate = () => ({ failsAfter: 2 });
    world.register(web("two", 2));
    world.pass(10);
    expect(ask(world)).toContain(
      "Deployment ID of version 1 has failed: Failed due to unhealthy allocations. Change the job, or return to an earlier version with `drover job revert web VERSION`.",
    );
  });
});

describe("the explanation of a job whose allocation has failed", () => {
  function failing(reschedulePolicy: ReschedulePolicy): RolloutWorld {
    const world = new RolloutWorld(2);
    world.fate = () => ({ failsAfter: 2 });
    world.register(sampleJob({ type: "batch", taskGroups: [sampleGroup({ reschedulePolicy })] }));
    return world.pass(3);
  }

  test("says when the delay of the reschedule block ends", () => {
    const policy = empty(ReschedulePolicy, { unlimited: true, delayNs: 30e9, delayFunction: "constant" });
    const world = failing(policy);
    const { waits } = explain(world.store, START_MS + world.seconds * 1000);
    expect(waits).toMatchObject([{ kind: "reschedule", group: "web", untilMs: START_MS + 32_000 }]);
    expect(waits?.[0]?.remedy).toMatch(/^See the details with `drover alloc status \w{8}`/);
  });

  test("says that no attempt is left", () => {
    expect(ask(failing(empty(ReschedulePolicy)))).toEqual([
      "The only allocation does not run.",
      expect.stringMatching(/^1 allocation of group "web" failed, and no attempt is left\./),
    ]);
  });
});

test("a periodic job reports that its latest finished launch has failed, until a later one ends without a failure", () => {
  const periodic = empty(PeriodicConfig, { enabled: true, spec: "0 0 * * *", specType: "cron" });
  const taskGroups = [sampleGroup({ count: 1, reschedulePolicy: empty(ReschedulePolicy) })];
  const world = new RolloutWorld(1);
  world.register(sampleJob({ type: "batch", periodic, taskGroups }));
  world.fate = () => ({ failsAfter: 2 });
  world.register(sampleJob({ id: "web/periodic-1000", parentId: "web", type: "batch", taskGroups }));
  world.pass(5);
  expect(ask(world).at(-1)).toBe(
    'The latest finished launch, "web/periodic-1000", has failed. See why with `drover job status web/periodic-1000`.',
  );
  world.register(
    sampleJob({ id: "web/periodic-2000", parentId: "web", type: "batch", taskGroups: [sampleGroup({ count: 0 })] }),
  );
  world.pass(1);
  expect(ask(world)[0]).toBe("The job waits for its schedule.");
});

test.each([
  [true, "overlap"],
  [false, "periodic"],
])("a periodic job with prohibit_overlap = %s and an unfinished launch reports %j", (prohibitOverlap, kind) => {
  const periodic = empty(PeriodicConfig, { enabled: true, spec: "0 0 * * *", specType: "cron", prohibitOverlap });
  const book = regionBook([], [sampleJob({ type: "batch", periodic })]);
  const launch = { namespace: "default", jobId: "web", launchMs: START_MS, afterMs: 0, isForced: true };
  book.apply({ name: "periodicLaunches", payload: { launches: [{ ...launch, evaluationId: sampleNode(7).id }] } });
  expect(explain(book.store, START_MS).waits).toMatchObject([{ kind }]);
});

test.each([
  [2, 1, "has already handled"],
  [120, -119, "waits for its schedule"],
])("a periodic job names its real next launch after the clock went back by %i minutes", (back, next, text) => {
  const periodic = empty(PeriodicConfig, { enabled: true, spec: "* * * * *", specType: "cron" });
  const { store } = regionBook([], [sampleJob({ type: "batch", periodic })]);
  const decidedUntilMs = Date.parse("2026-05-04T10:00:00Z");
  store.putPeriodicLaunch({ namespace: "default", jobId: "web", decidedUntilMs, createIndex: 1, modifyIndex: 1 });
  expect(explain(store, decidedUntilMs - back * 60_000).waits).toMatchObject([
    { untilMs: decidedUntilMs + next * 60_000, message: expect.stringContaining(text) as string },
  ]);
});

test.each([
  [
    "scheduled_pause",
    "is outside the hours of its schedule. Start it now with `drover alloc pause -state=run ID trade`.",
  ],
  [
    "force_pause",
    "was paused by hand. Let it follow its schedule with `drover alloc pause -state=scheduled ID trade`.",
  ],
] as const)("a task in the state %s is reported as paused", (paused, text) => {
  const schedule = { cron: { start: "30 9 * * * *", end: "0 16", timezone: "UTC" } };
  const tasks = [sampleTask({ name: "trade", schedule })];
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ tasks })] })]);
  book.run();
  const taskStates = { trade: empty(TaskState, { state: "pending", paused }) };
  const blank = { clientDescription: "", deploymentStatus: null, networkStatus: null, services: null };
  const ids = book.slots().map((slot) => book.store.allocations.idAt(slot));
  const reports = ids.map((id) => packReport({ ...blank, id, clientStatus: "running", taskStates }));
  book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: [] } });
  expect(linesOf(explain(book.store, START_MS))).toEqual([
    "The job has paused tasks.",
    `Task "trade" of allocation ID ${text}`,
  ]);
});

/** Explains a rollout whose only task is in this state and has these events. */
function askAfter(
  state: "pending" | "running",
  events: readonly Partial<TaskEvent>[],
  more: object = {},
  count = 1,
): string[] {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9 });
  const services = [
    empty(Service, { name: "web", provider: "consul" }),
    empty(Service, { name: "api", provider: "nomad" }),
  ];
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ update, services, count })] })]);
  book.run();
  const taskStates = { main: empty(TaskState, { state, events: events.map((event) => empty(TaskEvent, event)) }) };
  const blank = { clientDescription: "", deploymentStatus: null, networkStatus: null, services: null };
  const ids = book.slots().map((slot) => book.store.allocations.idAt(slot));
  const reports = ids.map((id) => packReport({ ...blank, id, clientStatus: state, taskStates, ...more }));
  book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: [] } });
  return linesOf(explain(book.store, START_MS));
}

test("a rollout that waits for a Consul check is explained with the event about that check", () => {
  const details = { [FAILING_CHECK_DETAIL]: "alive" };
  expect(askAfter("running", [])).toEqual(["The only allocation runs."]);
  expect(askAfter("running", [{ type: "Task hook message", displayMessage: "It is critical", details }])).toEqual([
    "The job runs, but a check does not pass.",
    expect.stringContaining("The rollout waits for allocation ID, which reported: It is critical"),
  ]);
});

test("a service whose check does not pass is named", () => {
  const withService = (notReady: boolean) => ({ services: [empty(OfferedService, { name: "api", notReady })] });
  expect(askAfter("running", [], withService(false))).toEqual(["The only allocation runs."]);
  expect(askAfter("running", [], withService(true))).toEqual([
    "The job runs, but a check does not pass.",
    'A check of service "api" does not pass in allocation ID. Read its output with `drover alloc checks ID`.',
  ]);
});

test("an unhealthy allocation is not summarised as running", () => {
  const deploymentStatus = { healthy: false, timestampMs: START_MS, canary: false, modifyIndex: 0 };
  expect(askAfter("running", [], { deploymentStatus })[0]).toBe(
    "The job has allocations that are unhealthy or have failed.",
  );
});

test("a task that waits for its restart is explained with its exit code", () => {
  const events: Partial<TaskEvent>[] = [{ type: "Terminated", displayMessage: "Exit Code: 3" }, { type: "Restarting" }];
  expect(askAfter("running", events)).toEqual([
    "The job has a task that has exited.",
    expect.stringContaining('Task "main" of allocation ID has exited (Exit Code: 3) and waits for its restart.'),
  ]);
  expect(askAfter("running", [...events, { type: "Alloc Unhealthy" }])[0]).toBe("The job has a task that has exited.");
  expect(askAfter("running", events, {}, 2)[1]).toContain("2 of 2 allocations have a task that is waiting to restart.");
  expect(askAfter("running", [...events, { type: "Started" }])).toEqual(["The only allocation runs."]);
});

test("a task that has run out of memory gets advice on its resources", () => {
  const exit = { type: "Terminated", exitCode: 137, displayMessage: "OOM", details: { oom_killed: "true" } } as const;
  expect(askAfter("running", [exit, { type: "Restarting" }])[1]).toContain("raise `memory`");
  expect(askAfter("running", [exit], { clientStatus: "failed" }).join()).toContain(
    'Task "main": Terminated: OOM. The task has run out of memory',
  );
});

test("a task that cannot start is explained with the newest reason that it gave", () => {
  const lines = askAfter("pending", [
    { type: "Template", displayMessage: "Missing: a key" },
    { type: "Setup Failure", displayMessage: "Vault has no such role" },
    { type: "Restarting", displayMessage: "Task restarting in 15s" },
  ]);
  expect(lines[1]).toContain('does not run yet. Task "main" reported: Vault has no such role');
});

test("a task that its driver cannot start is explained with the error of the driver", () => {
  const lines = askAfter("pending", [
    { type: "Driver Failure", displayMessage: "the folder /nope does not exist" },
    { type: "Restarting", displayMessage: "Task restarting in 15s" },
  ]);
  expect(lines[1]).toContain('Task "main" reported: the folder /nope does not exist');
});

test("a ready node that is not connected is named", () => {
  const book = regionBook([sampleNode(1)], [web("a", 1)]);
  book.run();
  book.report("running", book.slots());
  const scope = { group: undefined, node: undefined, isConnected: () => false };
  const steps = explainJob(book.store, book.store.job("default", "web") as Job, scope, book.nowMs());
  const lines = linesOf(withoutPauses(steps));
  expect(lines[0]).toBe("The job was last reported as running, but a node is not connected.");
  expect(lines.at(-1)).toContain("Node node-1 of allocation ID counts as ready, but is not connected.");
});

test("a replacement that waits for its predecessor names it", () => {
  const book = regionBook([sampleNode(1)], [web("one", 1)]);
  book.run();
  book.report("running", book.slots());
  book.register(web("two", 1));
  book.run();
  expect(linesOf(explain(book.store, START_MS)).join("\n")).toContain("It waits until allocation ID has ended there.");
});

test.each([
  ["0", 'type = "batch"'],
  ["1", "Read its errors"],
])("the advice for a service that exits with %s mentions %s", (code, advice) => {
  const events = [{ type: "Terminated", details: { exit_code: code } }, { type: "Restarting" }] as const;
  expect(askAfter("running", events).join()).toContain(advice);
});
