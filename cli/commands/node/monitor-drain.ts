import { product, shortId } from "#core/base";
import { Allocation, type ClientStatus, hasEnded, isSilent, isSystemJob, Node } from "#core/model";
import { timestamp } from "#cli/render";
import { type Context, fail, hint, untilAnswered } from "#cli/shell";

const POLL_MS = 1000;
/**
 * A drain that shows no change for this long is probably waiting for room, or for replacements that do not become
 * healthy.
 */
const QUIET_MS = 20_000;
const NAMED_JOBS = 5;

/** Remembers what the monitor has printed about an allocation. */
interface Seen {
  readonly isMarked: boolean;
  readonly isDraining: boolean;
  readonly clientStatus: ClientStatus;
}

/**
 * Follows the drain of a node until it is complete, and prints what happens to each allocation. `begun` is the line to
 * print first if this command has just started the drain.
 */
export async function monitorDrain(context: Context, nodeId: string, begun?: string): Promise<number> {
  return new DrainMonitor(context, nodeId).run(begun);
}

/** Whether an allocation has ended, and no replacement has been placed that could fetch its data. */
function holdsUnclaimedDisk({ job, taskGroup, clientStatus, desiredStatus, nextAllocation }: Allocation): boolean {
  if (!job || isSystemJob(job) || desiredStatus === "run" || !hasEnded(clientStatus) || nextAllocation !== "")
    return false;
  return job.taskGroups?.find(({ name }) => name === taskGroup)?.ephemeralDisk?.migrate === true;
}

class DrainMonitor {
  readonly #context: Context;
  readonly #nodeId: string;
  readonly #seen = new Map<string, Seen>();
  #changedAtMs = 0;
  #hasExplained = false;

  constructor(context: Context, nodeId: string) {
    this.#context = context;
    this.#nodeId = nodeId;
  }

  async run(begun: string | undefined): Promise<number> {
    const { api, signal, sleep, io } = this.#context;
    const params = { id: this.#nodeId };
    this.#line("Ctrl-C to stop monitoring: will not cancel the node drain");
    if (begun !== undefined) this.#line(begun);
    for (let isFirst = true; ; isFirst = false) {
      if (signal.aborted) return 1;
      const node = await untilAnswered(this.#context, () => api.read("node.read", Node, { params }));
      if (!node.ok) return fail(this.#context, "Error monitoring node: ", node.failure);
      if (isFirst && begun === undefined && node.value.drainStrategy === null) {
        io.out(`No drain strategy set for node ${this.#nodeId}\n`);
        return 0;
      }
      // The allocations are read after the node. When the node shows that the drain is over, the list therefore has the
      // final changes too.
      const allocs = await untilAnswered(this.#context, () => api.list("node.allocations", Allocation, { params }));
      if (!allocs.ok) return fail(this.#context, "Error monitoring allocations: ", allocs.failure);
      const startedAtMs = node.value.lastDrain?.startedAtMs ?? 0;
      for (const alloc of allocs.value) this.#allocation(alloc, startedAtMs);
      if (node.value.drainStrategy === null) return this.#finish(node.value);
      this.#explainWaiting(allocs.value);
      await sleep(POLL_MS);
    }
  }

  /** Prints what is new about an allocation. Allocations that had ended before the drain began are skipped. */
  #allocation(
    { id, clientStatus, desiredStatus, desiredTransition, modifyTimeMs }: Allocation,
    startedAtMs: number,
  ): void {
    const known = this.#seen.get(id);
    if (!known && hasEnded(clientStatus) && (modifyTimeMs < startedAtMs || !desiredTransition.migrate)) return;
    const isMarked = desiredTransition.migrate ?? false;
    const isDraining = isMarked && desiredStatus !== "run";
    const before = known?.clientStatus ?? (hasEnded(clientStatus) ? "running" : clientStatus);
    const name = `Alloc ${JSON.stringify(id)}`;
    if (isMarked && !known?.isMarked) this.#line(`${name} marked for migration`);
    if (isDraining && !known?.isDraining) this.#line(`${name} draining`);
    if (before !== clientStatus) this.#line(`${name} status ${before} -> ${clientStatus}`);
    this.#seen.set(id, { isMarked, isDraining, clientStatus });
  }

  /** Explains what a stalled drain is waiting for, but only once. */
  #explainWaiting(allocs: readonly Allocation[]): void {
    const { io, nowMs, program } = this.#context;
    if (program === product.compatibleName || this.#hasExplained || nowMs() - this.#changedAtMs < QUIET_MS) return;
    const disk = allocs.find((alloc) => this.#seen.has(alloc.id) && holdsUnclaimedDisk(alloc));
    if (disk) return this.#explainDisk(disk);
    const jobs = [...new Set(allocs.filter((alloc) => !hasEnded(alloc.clientStatus)).map(({ jobId }) => jobId))];
    if (jobs[0] === undefined) return;
    this.#hasExplained = true;
    const more = jobs.length > NAMED_JOBS ? `, and ${jobs.length - NAMED_JOBS} more` : "";
    this.#line(`Allocations of these jobs are still on the node: ${jobs.slice(0, NAMED_JOBS).join(", ")}${more}`);
    io.err(
      `hint: \`${program} job status ${jobs[0]}\` shows whether its replacements have found room and are healthy\n`,
    );
  }

  #explainDisk({ id, jobId }: Allocation): void {
    this.#hasExplained = true;
    this.#line(`The ephemeral disk of alloc ${JSON.stringify(id)} waits for a replacement on another node`);
    hint(
      this.#context,
      `\`drover job why ${jobId}\` says why there is none; to leave the data on this node, drain it with -force`,
    );
  }

  #finish({ lastDrain, status }: Node): number {
    if (lastDrain?.status === "canceled") {
      this.#line(`Drain canceled for node ${this.#nodeId}`);
      return 1;
    }
    const statuses = Array.from(this.#seen.values(), ({ clientStatus }) => clientStatus);
    const node = JSON.stringify(this.#nodeId);
    const mayStillRun = isSilent(status) || statuses.includes("lost");
    if (mayStillRun) this.#line(`The contact with node ${node} was lost, so its tasks may still run`);
    else if (statuses.every(hasEnded)) this.#line(`All allocations on node ${node} have stopped`);
    this.#line(`Drain complete for node ${this.#nodeId}`);
    if (!mayStillRun) return 0;
    hint(
      this.#context,
      `the node stops its tasks when it reaches a server again; see \`drover node status ${shortId(this.#nodeId)}\``,
    );
    // Scripts that were written for Nomad expect a complete drain to succeed.
    return this.#context.program === product.compatibleName ? 0 : 1;
  }

  #line(text: string): void {
    this.#changedAtMs = this.#context.nowMs();
    this.#context.io.out(`${timestamp(this.#context.nowMs())}: ${text}\n`);
  }
}
