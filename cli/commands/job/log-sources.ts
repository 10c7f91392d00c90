import { ALL_REGIONS, AllRegionsAnswer, failureOfResponse, type TaskLog } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { type ClientStatus, hasEnded, Job, type JobListStub, KeptAllocation } from "#core/model";
import { decodeJson } from "#core/wire";
import { type Context, wantsAllRegions } from "#cli/shell";
import { findJob, findJobInAllRegions } from "./find.ts";
import { LogRegions } from "./log-regions.ts";

/** The pause between two requests for the allocation list, which changes constantly during a large rollout. */
const RELIST_MS = 1000;

interface Instance extends Pick<KeptAllocation, "id" | "name" | "nodeId" | "taskGroup" | "tasks"> {
  readonly region: string | undefined;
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

/** The job whose logs are read, and the regions in which they are looked for. */
interface Target {
  readonly job: Pick<JobListStub, "id" | "namespace"> & Partial<JobListStub>;
  /** Selects the regions whose logs are read. It is undefined if the logs come from only one region. */
  readonly includes?: (region: string) => boolean;
  /** The region from which the job itself is read. It is undefined if no region that has the job answers. */
  readonly home: string | undefined;
}

/** Tracks those logs of a job that the options of `job logs` select. */
export class LogSources {
  readonly job: Pick<Job, "id" | "namespace">;
  readonly regions: LogRegions;
  readonly #context: Context;
  readonly #includes: Target["includes"];
  readonly #kept: Instance[] = [];
  /** The instances by region. Those of an unreachable region are kept, so that their logs continue when it returns. */
  readonly #listed = new Map<string | undefined, readonly Instance[]>();
  /** The parameter that makes the next request for the list wait for a change. */
  #cursor: Readonly<Record<string, string>> = {};

  private constructor(context: Context, { job, includes }: Target) {
    this.#context = context;
    this.job = job;
    this.#includes = includes;
    this.regions = new LogRegions(context);
  }

  static async find(context: Context, wanted: string): Promise<Result<LogSources>> {
    const found = await findTarget(context, wanted);
    const purged = { job: { id: wanted, namespace: context.namespace }, home: undefined };
    const target: Target = found.ok
      ? found.value
      : { ...purged, ...(wantsAllRegions(context) && { includes: () => true }) };
    const { job, home } = target;
    const sources = new LogSources(context, target);
    const kept = context.flags.bool("all") ? await sources.#findKept() : undefined;
    if (kept?.ok === false) return kept;
    if (!found.ok) return sources.#kept.length > 0 ? ok(sources) : found;
    if (job.periodic || job.parameterizedJob)
      return err("invalid", `Job "${job.id}" has no logs, because each of its runs is a separate job`, {
        hint: `\`drover job status ${job.id}\` lists these jobs; ask for the logs of one of them`,
      });
    const checked = home === undefined ? ok(undefined) : await sources.#checkNames(home);
    const listed = checked.ok ? await sources.#list() : checked;
    return listed.ok ? ok(sources) : listed;
  }

  get logs(): TaskLog[] {
    const { flags } = this.#context;
    const types = ["stdout", "stderr"].filter(
      (type) => flags.bool(type) || flags.bool("stdout") === flags.bool("stderr"),
    );
    return this.#instances.flatMap((instance) => {
      const { region, id: allocId, name: allocName, nodeId, taskGroup, tasks } = instance;
      const isFinal = instance.hasEnded || !flags.bool("f");
      const selected = (tasks ?? []).filter((task) => this.#selects(taskGroup, task));
      return selected.flatMap((task) =>
        types.map((type) => ({ region, allocId, allocName, nodeId, task, type, isFinal })),
      );
    });
  }

  get hasStarted(): boolean {
    return this.#instances.some(({ taskGroup, startedTasks }) =>
      startedTasks.some((task) => this.#selects(taskGroup, task)),
    );
  }

  /** Keeps `logs` up to date until the user interrupts the command, even if the agent is unreachable for a while. */
  async watch(): Promise<void> {
    while (!this.#context.signal.aborted) {
      if (!(await this.#list()).ok) this.#cursor = {};
      if (!this.#context.signal.aborted) await this.#context.sleep(RELIST_MS);
    }
  }

  get #instances(): Instance[] {
    return [...this.#listed.values(), this.#kept].flat();
  }

  /**
   * Finds the removed allocations whose logs the nodes have kept. If several regions are read, one that fails is
   * skipped here, and its failure is reported later, when the allocations are listed.
   */
  async #findKept(): Promise<Result<void>> {
    const { api } = this.#context;
    const names = this.#includes && (await api.call("regions.list"));
    if (names?.ok === false) return names;
    const regions = names
      ? (JSON.parse(names.value.body) as string[]).filter((name) => this.#includes?.(name))
      : [undefined];
    for (const region of regions) {
      const query = { job: this.job.id, namespace: this.job.namespace, region };
      const kept = await api.list("client.logs.kept", KeptAllocation, { query });
      if (!kept.ok && region === undefined) return kept;
      for (const allocation of kept.ok ? kept.value : [])
        this.#kept.push({ ...allocation, region, hasEnded: true, startedTasks: allocation.tasks ?? [] });
    }
    return ok(undefined);
  }

  #selects(group: string, task: string): boolean {
    const { flags } = this.#context;
    return group === (flags.text("group") ?? group) && task === (flags.text("task") ?? task);
  }

  async #checkNames(region: string): Promise<Result<void>> {
    const { id, namespace } = this.job;
    const job = await this.#context.api.read("job.read", Job, { params: { id }, query: { namespace, region } });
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
    const query = { namespace, region: this.#includes && ALL_REGIONS, ...this.#cursor };
    const path = api.pathOf("job.allocations", { params: { id }, query });
    const answer = await stream(path, signal, (chunk) => chunks.push(chunk));
    if (!answer.ok) return answer;
    if (signal.aborted) return ok(undefined);
    if (answer.value.status >= 400) return { ok: false, failure: failureOfResponse(answer.value) };
    const body: unknown = JSON.parse(Buffer.concat(chunks).toString());
    if (this.#includes) return this.#takeRegions(body);
    this.#cursor = { index: answer.value.header("x-nomad-index") ?? "0" };
    this.#take(undefined, body);
    return ok(undefined);
  }

  #takeRegions(body: unknown): Result<void> {
    const answer = decodeJson(AllRegionsAnswer, body);
    if (!answer.ok) return answer;
    this.#cursor = { indexes: answer.value.indexes };
    for (const view of answer.value.regions ?? []) {
      if (!this.#includes?.(view.region)) continue;
      this.regions.listed(view);
      if (view.status === "current") this.#take(view.region, view.data ?? []);
    }
    return ok(undefined);
  }

  #take(region: string | undefined, list: unknown): void {
    this.#listed.set(
      region,
      (list as ListedAllocation[]).map((listed) => instanceOf(listed, region)),
    );
  }
}

/**
 * Finds the job and selects the regions to read. A multi-region job is read in all of its regions, unless the user has
 * chosen otherwise.
 */
async function findTarget(context: Context, wanted: string): Promise<Result<Target>> {
  if (wantsAllRegions(context)) {
    const found = await findJobInAllRegions(context, wanted);
    if (!found.ok) return found;
    const current = found.value.copies.find(({ isLastKnown }) => !isLastKnown);
    return ok({ job: current ?? found.value, includes: () => true, home: current?.region });
  }
  const found = await findJob(context, wanted);
  if (!found.ok) return found;
  const home = context.api.region;
  const names = (found.value.multiregion?.regions ?? []).map(({ name }) => name);
  const isSpread = names.length > 0 && home === "" && !context.flags.has("all-regions");
  return ok({ job: found.value, home, ...(isSpread && { includes: (region: string) => names.includes(region) }) });
}

function instanceOf(listed: ListedAllocation, region: string | undefined): Instance {
  const { ID: id, Name: name, NodeID: nodeId, TaskGroup: taskGroup } = listed;
  const states = Object.entries(listed.TaskStates ?? {});
  return {
    region,
    id,
    name,
    nodeId,
    taskGroup,
    tasks: states.map(([task]) => task),
    startedTasks: states.filter(([, { StartedAt }]) => Date.parse(StartedAt ?? "") > 0).map(([task]) => task),
    hasEnded: hasEnded(listed.ClientStatus),
  };
}
