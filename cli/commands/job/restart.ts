import { err, ok, ownMember, product, type Result, shortId } from "#core/base";
import {
  Allocation,
  AllocListStub,
  type ClientStatus,
  failureText,
  isTaskPaused,
  lastFailure,
  type Task,
} from "#core/model";
import { encodeValue } from "#core/wire";
import { timestamp } from "#cli/render";
import { type Command, confirm, type Context, fail, failUsage, hint, untilAnswered } from "#cli/shell";
import { explainRetry } from "./failed-allocation.ts";
import { findJobToChange } from "./find.ts";
import { readRestartOptions, type RestartOptions } from "./restart-options.ts";
import { hintAtWhy } from "./why-hint.ts";

/** After this time, the command says why it still waits for a replacement. */
const PATIENCE_MS = 5000;
const POLL_MS = 1000;
/** The maximum wait for the tasks of a batch to run again. After it, the batch counts as failed. */
const BATCH_MS_MAX = 5 * 60_000;

export const command: Command = {
  path: ["job", "restart"],
  summary: "Restart allocations for a job",
  usage: "[options] <job>",
  help: "Restarts the running tasks of a job in batches. The next batch begins when the tasks of the last one run again.",
  usesApi: true,
  flags: [
    {
      name: "all-tasks",
      type: "bool",
      help: "Also reruns the tasks that have finished, in the order of their lifecycle.",
    },
    {
      name: "batch-size",
      type: "text",
      value: "n|n%",
      help: "How many allocations to restart at a time, as a number or a share. Default 1.",
    },
    {
      name: "batch-wait",
      type: "text",
      value: "duration|ask",
      help: "How long to wait between batches, such as 30s. With ask, you are asked before each batch.",
    },
    { name: "group", type: "list", value: "group", help: "Restarts only this group. May be repeated." },
    { name: "no-shutdown-delay", type: "bool", help: "With -reschedule, does not wait for shutdown_delay." },
    {
      name: "on-error",
      type: "text",
      value: "ask|fail",
      help: "What to do when a batch fails: ask whether to continue, which is the default, or end.",
    },
    { name: "reschedule", type: "bool", help: "Replaces the allocations instead of restarting their tasks." },
    { name: "task", type: "list", value: "task", help: "Restarts only this task. May be repeated." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
    { name: "yes", type: "bool", help: "Continues with the next batch without asking, even if a batch fails." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const options = readRestartOptions(context);
  if (!options.ok) {
    const code = failUsage(context, options.failure.message);
    if (options.failure.hint) hint(context, options.failure.hint);
    return code;
  }
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const listed = await api.list("job.allocations", AllocListStub, { params: { id }, query: { namespace } });
  if (!listed.ok) return fail(context, "Error retrieving job allocations: ", listed.failure);
  const chosen = chooseAllocations(listed.value, options.value);
  if (!chosen.ok) return fail(context, "", chosen.failure);
  const unreachable =
    context.program === product.compatibleName ? [] : matching(listed.value, "unknown", options.value);
  return new Restart(context, options.value).run(chosen.value, unreachable);
}

function matching(
  all: readonly AllocListStub[],
  status: ClientStatus,
  { groups, tasks }: RestartOptions,
): AllocListStub[] {
  return all
    .filter(({ clientStatus, desiredStatus }) => clientStatus === status && desiredStatus === "run")
    .filter(({ taskGroup }) => groups.length === 0 || groups.includes(taskGroup))
    .filter(({ taskStates }) => tasks.length === 0 || tasks.some((task) => taskStates?.[task] !== undefined));
}

function chooseAllocations(all: readonly AllocListStub[], options: RestartOptions): Result<AllocListStub[]> {
  const chosen = matching(all, "running", options);
  if (chosen.length > 0) return ok(chosen);
  const { groups, tasks } = options;
  const filter = [...groups.map((name) => `group ${name}`), ...tasks.map((name) => `task ${name}`)].join(", ");
  const message = filter === "" ? "No running allocations" : `No running allocations match ${filter}`;
  return err("not_found", message, { hint: "`drover job status` shows the allocations of the job" });
}

/** Restarts allocations, one batch after the other. */
class Restart {
  readonly #context: Context;
  readonly #options: RestartOptions;

  constructor(context: Context, options: RestartOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** The tasks of `unreachable` allocations may return with their nodes, so the restart is incomplete without them. */
  async run(allocs: readonly AllocListStub[], unreachable: readonly AllocListStub[]): Promise<number> {
    const size = this.#options.batchSize(allocs.length);
    let hasFailed = unreachable.length > 0;
    for (const { id } of unreachable)
      this.#context.io.err(`Cannot restart allocation ${JSON.stringify(this.#show(id))}: its node is disconnected\n`);
    this.#say(`Restarting ${allocs.length} allocation${allocs.length === 1 ? "" : "s"}`);
    for (let at = 0; at < allocs.length; at += size) {
      if (at > 0 && !(await this.#mayContinue())) return 1;
      const results = await Promise.all(allocs.slice(at, at + size).map((alloc) => this.#restart(alloc)));
      const failures = results.filter((result) => !result.ok);
      for (const { failure } of failures) this.#context.io.err(`${failure.message}\n`);
      if (failures.length === 0) continue;
      hasFailed = true;
      if (at + size < allocs.length && !(await this.#ignoresFailure())) return 1;
    }
    this.#say(hasFailed ? "Finished, but not all allocations were restarted" : "Finished job restart");
    return hasFailed ? 1 : 0;
  }

  /** Pauses between two batches, or prompts the user. Returns false if the user declines or interrupts the command. */
  async #mayContinue(): Promise<boolean> {
    const { batchWait } = this.#options;
    if (batchWait === "ask") return this.#ask("Proceed with the next batch?");
    if (batchWait > 0) this.#say(`Waiting ${batchWait / 1000} s before the next batch`);
    for (let waitedMs = 0; waitedMs < batchWait && !this.#context.signal.aborted; waitedMs += POLL_MS)
      await this.#context.sleep(Math.min(POLL_MS, batchWait - waitedMs));
    return !this.#context.signal.aborted;
  }

  async #ignoresFailure(): Promise<boolean> {
    const { onError } = this.#options;
    if (onError === "ask") return this.#ask("The last batch has failed. Proceed with the next one?");
    return onError === "continue";
  }

  async #ask(question: string): Promise<boolean> {
    return confirm(this.#context, question);
  }

  async #restart({ id }: AllocListStub): Promise<Result<Allocation>> {
    const { api, flags } = this.#context;
    if (flags.bool("reschedule")) return this.#replace(id);
    // A task may have crashed during earlier batches, and that restart must not be taken for the one asked for here.
    const current = await this.#read(id);
    if (!current.ok) return this.#failed(id, current.failure.message);
    const { taskStates } = current.value;
    const { tasks } = this.#options;
    const names = Object.entries(taskStates ?? {})
      .filter(([name, { state }]) => state === "running" && (tasks.length === 0 || tasks.includes(name)))
      .map(([name]) => name);
    const rerunsTasks =
      flags.bool("all-tasks") && Object.values(taskStates ?? {}).some(({ state }) => state === "dead");
    if (names.length === 0 && !rerunsTasks) {
      const retry = explainRetry({ id, taskStates }, this.#context.program, (each) => this.#show(each));
      const reason = "no task to restart was running; -reschedule replaces the allocation";
      return this.#failed(id, retry ? `${reason}\n${retry.reason}` : reason);
    }
    this.#say(`Restarting allocation ${JSON.stringify(this.#show(id))}`);
    const requests = flags.bool("all-tasks") ? [{ AllTasks: true }] : names.map((name) => ({ TaskName: name }));
    for (const request of requests) {
      const asked = await api.call("allocation.restart", { params: { id }, body: encodeValue(request) });
      const task = "TaskName" in request ? `task ${JSON.stringify(request.TaskName)}: ` : "";
      if (!asked.ok) return this.#failed(id, task + asked.failure.message);
    }
    const before = new Map(names.map((name) => [name, taskStates?.[name]?.restarts ?? 0]));
    const areBack = (alloc: Allocation): boolean => [...before].every(([task, count]) => isBack(alloc, task, count));
    const last = await this.#await(id, (alloc) => areBack(alloc) || alloc.clientStatus === "complete");
    return last.ok && !areBack(last.value) ? this.#failed(id, "it has ended before its tasks ran again") : last;
  }

  async #replace(id: string): Promise<Result<Allocation>> {
    const { api, flags } = this.#context;
    this.#say(`Rescheduling allocation ${JSON.stringify(this.#show(id))}`);
    const query = { no_shutdown_delay: flags.bool("no-shutdown-delay") };
    const asked = await api.call("allocation.stop", { params: { id }, query });
    if (!asked.ok) return this.#failed(id, asked.failure.message);
    const old = await this.#await(id, (alloc) => alloc.nextAllocation !== "" || hasFinished(alloc));
    if (!old.ok) return old;
    const { nextAllocation } = old.value;
    if (nextAllocation !== "") return this.#awaitReplacement(nextAllocation);
    this.#say(`Allocation ${JSON.stringify(this.#show(id))} has finished its work, and is not replaced`);
    return old;
  }

  async #awaitReplacement(id: string): Promise<Result<Allocation>> {
    const isDone = (alloc: Allocation): boolean => haveMainTasksStarted(alloc) || hasFinished(alloc);
    const last = await this.#await(id, (alloc) => isDone(alloc) || alloc.desiredStatus !== "run");
    return last.ok && !isDone(last.value) ? this.#failed(id, "it was stopped before its tasks ran") : last;
  }

  async #await(id: string, isDone: (alloc: Allocation) => boolean): Promise<Result<Allocation>> {
    let isExplained = this.#context.program === product.compatibleName;
    for (let waitedMs = 0; waitedMs < BATCH_MS_MAX; waitedMs += POLL_MS) {
      await this.#context.sleep(POLL_MS);
      if (this.#context.signal.aborted) return this.#failed(id, "interrupted");
      const read = await this.#read(id);
      if (!read.ok) return this.#failed(id, read.failure.message);
      const { clientStatus } = read.value;
      if (clientStatus === "failed" || clientStatus === "lost") return this.#failed(id, reasonOfEnd(read.value));
      if (isDone(read.value)) return read;
      isExplained ||= this.#explainRetry(read.value) || (waitedMs >= PATIENCE_MS && this.#explainUnplaced(read.value));
    }
    return this.#failed(id, `its tasks do not run again after ${BATCH_MS_MAX / 60_000} minutes`);
  }

  #read(id: string): Promise<Result<Allocation>> {
    return untilAnswered(this.#context, () =>
      this.#context.api.read("allocation.read", Allocation, { params: { id } }),
    );
  }

  /** Says so if a task has failed and waits for its next attempt, which can take minutes. Returns whether one has. */
  #explainRetry(alloc: Allocation): boolean {
    const retry = explainRetry(alloc, this.#context.program, (id) => this.#show(id));
    if (retry) this.#say(retry.reason);
    if (retry?.hint !== undefined) hint(this.#context, retry.hint);
    return retry !== undefined;
  }

  /** Says so if a stopped allocation has no replacement yet, and returns whether that is the case. */
  #explainUnplaced({ id, namespace, jobId, desiredStatus, nextAllocation }: Allocation): boolean {
    if (desiredStatus === "run" || nextAllocation !== "") return false;
    this.#say(`Allocation ${JSON.stringify(this.#show(id))} has no replacement yet`);
    hintAtWhy(this.#context, { id: jobId, namespace });
    return true;
  }

  #failed(id: string, reason: string): Result<never> {
    return err("invalid", `Error restarting allocation ${JSON.stringify(this.#show(id))}: ${reason}`);
  }

  #show(id: string): string {
    return this.#context.flags.bool("verbose") ? id : shortId(id);
  }

  #say(text: string): void {
    this.#context.io.out(`==> ${timestamp(this.#context.nowMs())}: ${text}\n`);
  }
}

/** Whether an allocation has completed before the request to stop it took effect. */
function hasFinished({ desiredStatus, clientStatus }: Allocation): boolean {
  return desiredStatus === "run" && clientStatus === "complete";
}

/** An allocation counts as running as soon as a prestart task runs, so its status alone does not show this. */
function haveMainTasksStarted({ job, taskGroup, clientStatus, taskStates }: Allocation): boolean {
  const tasks = job?.taskGroups?.find(({ name }) => name === taskGroup)?.tasks ?? [];
  const hasStarted = ({ name }: Task): boolean => {
    const state = ownMember(taskStates ?? {}, name);
    return (
      state !== undefined &&
      (isTaskPaused(state) || (state.state !== "pending" && state.startedAtMs !== null && !state.failed))
    );
  };
  return clientStatus === "running" && tasks.filter(({ lifecycle }) => !lifecycle).every(hasStarted);
}

/** Whether a task has been restarted, and is now running or has already exited. */
function isBack({ taskStates }: Allocation, task: string, restarts: number): boolean {
  const state = taskStates?.[task];
  return state !== undefined && state.restarts > restarts && state.state !== "pending";
}

function reasonOfEnd({ clientStatus, clientDescription, taskStates }: Allocation): string {
  const failure = clientStatus === "failed" ? lastFailure(taskStates) : undefined;
  return failure ? `${clientDescription}: ${failureText(failure)}` : clientDescription;
}
