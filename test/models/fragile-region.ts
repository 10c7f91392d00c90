import { orThrow } from "#core/base";
import { DisconnectStrategy, hasEnded, type Job, type TaskGroup, TaskState, UpdateStrategy } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { ManualLeader } from "./manual-leader.ts";
import { sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "./samples.ts";

const SECOND_NS = 1_000_000_000;
const STEP_MS = 2000;
/** New allocations are healthy after this time. */
const HEALTHY_MS = 6000;

interface Run {
  readonly jobId: string;
  readonly startedAtMs: number;
  state: "running" | "complete" | "failed" | "lost";
  /** Whether the node has told the servers that the allocation is healthy. */
  isHealthy: boolean;
}

/** A node whose connection can be cut. Its tasks keep running in the meantime. */
interface Machine {
  readonly number: number;
  readonly runs: Map<string, Run>;
  isCut: boolean;
  wasCut: boolean;
  /** The time at which a server last answered. */
  heardAtMs: number;
}

/** A region with nodes that may go away and come back. */
export class FragileRegion extends ManualLeader {
  readonly machines: readonly Machine[];
  /** Whether reconnecting nodes become ready before they report the state of their allocations. */
  areReportsLate = false;

  private constructor(nodes: number) {
    super();
    const numbers = Array.from({ length: nodes }, (_, at) => at + 1);
    this.machines = numbers.map((number) => ({ number, runs: new Map(), isCut: false, wasCut: true, heardAtMs: 0 }));
  }

  static async of(nodes: number): Promise<FragileRegion> {
    const region = new FragileRegion(nodes);
    region.leader.lead(true);
    await region.pass(2);
    return region;
  }

  async run(job: Partial<Job>, group: Partial<TaskGroup> = {}): Promise<void> {
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const complete = sampleJob({ taskGroups: [sampleGroup({ update: null, ...group })], ...job });
    const id = `eeeeeeee-0000-4000-8000-${String(this.commands.length).padStart(12, "0")}`;
    const evaluation = sampleEvaluation({ id, jobId: complete.id, type: complete.type });
    const payload = { ...options, job: complete, evaluation, submission: null, trackedVersions: 6 };
    await this.propose({ name: "jobRegister", payload });
    await this.pass(4);
  }

  async pass(seconds: number): Promise<this> {
    for (let leftMs = seconds * 1000; leftMs > 0; leftMs -= STEP_MS) {
      await this.clock.pass(STEP_MS);
      for (const machine of this.machines) {
        this.#stopWithoutServer(machine);
        if (!machine.isCut) await this.#live(machine);
      }
    }
    return this;
  }

  cut(number: number): void {
    this.#machine(number).isCut = true;
  }

  join(number: number): void {
    const machine = this.#machine(number);
    machine.isCut = false;
    machine.wasCut = true;
  }

  async away(number: number, seconds: number): Promise<void> {
    this.cut(number);
    await this.pass(seconds);
    this.join(number);
    await this.pass(6);
  }

  async open(number: number, isOpen: boolean): Promise<void> {
    await this.nodeChanges.setEligibility(sampleNode(number).id, isOpen ? "eligible" : "ineligible");
  }

  /** Ends all running tasks on one node, whether the node can be reached or not. */
  end(number: number, state: "complete" | "failed"): void {
    for (const run of this.#machine(number).runs.values()) if (run.state === "running") run.state = state;
  }

  /** The number of tasks of the job that really run on each node. */
  real(jobId = "web"): readonly number[] {
    return this.machines.map(
      ({ runs }) => [...runs.values()].filter((run) => run.jobId === jobId && run.state === "running").length,
    );
  }

  statuses(jobId = "web"): readonly string[] {
    const { allocations, nodes } = this.store;
    return allocations.ofJob("default", jobId).map((slot) => {
      const node = nodes.at(allocations.columns.node.get(slot))?.name.replace("node-", "");
      return `${node} ${allocations.desiredAt(slot)} ${allocations.clientAt(slot)}`;
    });
  }

  status(number: number): string | undefined {
    return this.store.nodes.get(sampleNode(number).id)?.status;
  }

  #machine(number: number): Machine {
    return this.machines[number - 1] as Machine;
  }

  async #live(machine: Machine): Promise<void> {
    const { id } = sampleNode(machine.number);
    if (machine.wasCut) orThrow(await this.nodes.register(sampleNode(machine.number)));
    this.#obey(machine);
    const { allocations, nodes } = this.store;
    const isLate = machine.wasCut && this.areReportsLate;
    const changed = isLate
      ? []
      : allocations.ofNode(nodes.slotOf(id)).flatMap((slot) => {
          const run = machine.runs.get(allocations.idAt(slot));
          if (!run) return [];
          const becomesHealthy = !run.isHealthy && this.clock.nowMs() - run.startedAtMs >= HEALTHY_MS;
          run.isHealthy ||= becomesHealthy;
          return becomesHealthy || run.state !== allocations.clientAt(slot)
            ? [reportOf(allocations.idAt(slot), run)]
            : [];
        });
    if (changed.length > 0 || machine.wasCut) {
      const written = this.nodes.report(id, "s", changed);
      await this.clock.pass(60);
      await written;
    }
    machine.wasCut = false;
    machine.heardAtMs = this.clock.nowMs();
    await this.nodes.heartbeat(id, "s", "ready");
  }

  /** Stops tasks with `stop_on_client_after`, as a real node does. */
  #stopWithoutServer({ runs, heardAtMs }: Machine): void {
    const { allocations } = this.store;
    for (const [id, run] of runs) {
      const slot = allocations.slotOf(id);
      const limitNs = slot === undefined ? null : allocations.versionAt(slot).group.disconnect?.stopOnClientAfterNs;
      if (limitNs && run.state === "running" && this.clock.nowMs() - heardAtMs >= limitNs / 1e6) run.state = "lost";
    }
  }

  /** Starts and stops tasks as the servers wish. */
  #obey({ number, runs }: Machine): void {
    const { allocations, nodes } = this.store;
    for (const slot of allocations.ofNode(nodes.slotOf(sampleNode(number).id))) {
      const [id, client] = [allocations.idAt(slot), allocations.clientAt(slot)];
      const run = runs.get(id);
      const isWanted = allocations.desiredAt(slot) === "run";
      if (!run && isWanted && !hasEnded(client))
        runs.set(id, {
          jobId: allocations.jobAt(slot).id,
          startedAtMs: this.clock.nowMs(),
          state: "running",
          isHealthy: false,
        });
      if (run?.state === "running" && !isWanted) run.state = client === "lost" ? "lost" : "complete";
    }
  }
}

function reportOf(id: string, { state, startedAtMs, isHealthy }: Run): ReturnType<typeof packReport> {
  const main = empty(TaskState, { state: state === "running" ? "running" : "dead", startedAtMs });
  const deploymentStatus = { healthy: isHealthy || null, timestampMs: 0, canary: false, modifyIndex: 0 };
  const known = { clientDescription: "", deploymentStatus, networkStatus: null };
  return packReport({ id, clientStatus: state, taskStates: { main }, ...known });
}

export const disconnect = (known: Partial<DisconnectStrategy>): Partial<TaskGroup> => ({
  disconnect: empty(DisconnectStrategy, { replace: true, reconcile: "best_score", ...known }),
});

/** Runs a job on the first of two nodes, and then makes the second node eligible too. */
export async function onFirst(job: Partial<Job>, group: Partial<TaskGroup>): Promise<FragileRegion> {
  const region = await FragileRegion.of(2);
  await region.open(2, false);
  await region.run({ id: "web", ...job }, group);
  await region.open(2, true);
  await region.pass(2);
  return region;
}

/** Rolls a group out in steps of one, with a canary or without. */
export const steps = (canary: number): Partial<TaskGroup> => ({
  update: empty(UpdateStrategy, {
    maxParallel: 1,
    canary,
    autoPromote: canary > 0,
    healthCheck: "task_states",
    progressDeadlineNs: 3600 * SECOND_NS,
  }),
});
