import { failureOfResponse } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { type ClientStatus, hasEnded, Job, KeptAllocation } from "#core/model";
import type { Context } from "#cli/shell";
import { findJob } from "./find.ts";
import type { TaskLog } from "./log-merge.ts";

/** The pause between two requests for the allocation list, which changes constantly during a large rollout. */
const RELIST_MS = 1000;

interface Instance extends Pick<KeptAllocation, "id" | "name" | "nodeId" | "taskGroup" | "tasks"> {
  readonly hasEnded: boolean;
  readonly startedTasks: readonly string[];
}

/** The fields of an entry in the allocation list that this file uses. */
interface ListedAllocation {
  readonly ID: string;
  readonly Name: string;
  readonly NodeID: string;
  readonly TaskGroup: string;
  readonly ClientStatus: ClientStatus;
  readonly TaskStates: Readonly<Record<string, { readonly StartedAt: string | null }>> | null;
}

/** Tracks those logs of a job that the options of `job logs` select. */
export class LogSources {
  readonly job: Pick<Job, "id" | "namespace">;
  readonly #context: Context;
  readonly #kept: readonly Instance[];
  #listed: readonly Instance[] = [];
  #index = 0;

  private constructor(context: Context, job: LogSources["job"], kept: readonly KeptAllocation[]) {
    this.#context = context;
    this.job = job;
    this.#kept = kept.map((allocation) => ({ ...allocation, hasEnded: true, startedTasks: allocation.tasks ?? [] }));
  }

  static async find(context: Context, wanted: string): Promise<Result<LogSources>> {
    const found = await findJob(context, wanted);
    const job = found.ok ? found.value : { id: wanted, namespace: context.namespace };
    const query = { job: job.id, namespace: job.namespace };
    const kept = context.flags.bool("all")
      ? await context.api.list("client.logs.kept", KeptAllocation, { query })
      : ok([]);
    if (!kept.ok) return kept;
    const sources = new LogSources(context, job, kept.value);
    if (!found.ok) return kept.value.length > 0 ? ok(sources) : found;
    if (found.value.periodic || found.value.parameterizedJob)
      return err("invalid", `Job "${job.id}" has no logs, because each of its runs is a separate job`, {
        hint: `\`drover job status ${job.id}\` lists these jobs; ask for the logs of one of them`,
      });
    const checked = await sources.#checkNames();
    const listed = checked.ok ? await sources.#list() : checked;
    return listed.ok ? ok(sources) : listed;
  }

  get logs(): TaskLog[] {
    const { flags } = this.#context;
    const types = ["stdout", "stderr"].filter(
      (type) => flags.bool(type) || flags.bool("stdout") === flags.bool("stderr"),
    );
    return [...this.#listed, ...this.#kept].flatMap((instance) => {
      const { id: allocId, name: allocName, nodeId, taskGroup, tasks } = instance;
      const isFinal = instance.hasEnded || !flags.bool("f");
      const selected = (tasks ?? []).filter((task) => this.#selects(taskGroup, task));
      return selected.flatMap((task) => types.map((type) => ({ allocId, allocName, nodeId, task, type, isFinal })));
    });
  }

  get hasStarted(): boolean {
    return [...this.#listed, ...this.#kept].some(({ taskGroup, startedTasks }) =>
      startedTasks.some((task) => this.#selects(taskGroup, task)),
    );
  }

  /** Keeps `logs` up to date until the user interrupts the command, even if the agent is unreachable for a while. */
  async watch(): Promise<void> {
    while (!this.#context.signal.aborted) {
      if (!(await this.#list()).ok) this.#index = 0;
      if (!this.#context.signal.aborted) await this.#context.sleep(RELIST_MS);
    }
  }

  #selects(group: string, task: string): boolean {
    const { flags } = this.#context;
    return group === (flags.text("group") ?? group) && task === (flags.text("task") ?? task);
  }

  async #checkNames(): Promise<Result<void>> {
    const { id, namespace } = this.job;
    const job = await this.#context.api.read("job.read", Job, { params: { id }, query: { namespace } });
    if (!job.ok) return job;
    const names = (job.value.taskGroups ?? []).flatMap((group) =>
      (group.tasks ?? []).map((task) => [group.name, task.name] as const),
    );
    if (names.some(([group, task]) => this.#selects(group, task))) return ok(undefined);
    const choices = names.map(([group, task]) => `  -group ${group} -task ${task}`);
    return err("not_found", `Job "${id}" has no such group or task. The choices are:\n${choices.join("\n")}`);
  }

  /** Waits for the next list of allocations. The request is a stream only so that Ctrl-C can end it. */
  async #list(): Promise<Result<void>> {
    const { api, stream, signal } = this.#context;
    const { id, namespace } = this.job;
    const chunks: Uint8Array[] = [];
    const path = api.pathOf("job.allocations", { params: { id }, query: { namespace, index: this.#index } });
    const answer = await stream(path, signal, (chunk) => chunks.push(chunk));
    if (!answer.ok) return answer;
    if (signal.aborted) return ok(undefined);
    if (answer.value.status >= 400) return { ok: false, failure: failureOfResponse(answer.value) };
    this.#index = Number(answer.value.header("x-nomad-index") ?? 0);
    this.#listed = (JSON.parse(Buffer.concat(chunks).toString()) as ListedAllocation[]).map(instanceOf);
    return ok(undefined);
  }
}

function instanceOf(listed: ListedAllocation): Instance {
  const { ID: id, Name: name, NodeID: nodeId, TaskGroup: taskGroup } = listed;
  const states = Object.entries(listed.TaskStates ?? {});
  return {
    id,
    name,
    nodeId,
    taskGroup,
    tasks: states.map(([task]) => task),
    startedTasks: states.filter(([, { StartedAt }]) => Date.parse(StartedAt ?? "") > 0).map(([task]) => task),
    hasEnded: hasEnded(listed.ClientStatus),
  };
}
