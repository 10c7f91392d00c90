import { type Clock, ok, type Random, type Result, uuidFrom } from "#core/base";
import { continuingEvaluations } from "#core/deployment";
import type { Command } from "#core/fsm";
import {
  type AllocationReport,
  type Evaluation,
  type EvaluationTrigger,
  hasEnded,
  type Job,
  newEvaluation,
  type NodeReport,
  SERVICES_PER_GROUP_MAX,
} from "#core/model";
import { reportBytes } from "#core/rpc";
import { absenceRules, isExclusive, isStopping, readAllocation, RECORD_BYTES_MAX, type Store } from "#core/store";
import { proposeWith } from "#server/leader";
import { withLostWorkSettled } from "./lost-work.ts";

/** Reports that arrive within this time are written to the log together. */
const GATHER_MS = 50;
/**
 * The maximum number of rows (reported allocations and their services) that one log entry changes, because an entry is
 * encoded and applied without yielding.
 */
const ROWS_PER_ENTRY = 250;
/** Reports beyond this size go to the next log entry. The rest of an entry is for evaluations. */
const REPORT_BYTES_PER_ENTRY = 512 * 1024;

export interface ReportsPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly clock: Clock;
  readonly random: Random;
  readonly after: (delayMs: number, run: () => void) => void;
  /** Calls `run` after all input that has already arrived. */
  readonly afterInput: (run: () => void) => void;
}

/**
 * The reports of one log entry. All reporting nodes wait for the same promise, because thousands of pending promises
 * would make garbage collection pauses several times as long.
 */
class ReportEntry {
  readonly nodes: { readonly nodeId: string; readonly reports: AllocationReport[] }[] = [];
  settle: (result: Result<void>) => void = () => undefined;
  readonly written = new Promise<Result<void>>((resolve) => (this.settle = resolve));
  /** The ids of the allocations that are reported to have ended. */
  readonly ends = new Set<string>();
  #rows = 0;
  #bytes = 0;

  /** Adds a report, or only the node if it has nothing to report. Returns false if the entry is full. */
  add(nodeId: string, report: AllocationReport | undefined): boolean {
    const rows = this.#rows + 1 + (report?.services?.length ?? 0);
    const bytes = this.#bytes + (report ? reportBytes(report) : 0);
    if (this.#rows > 0 && (rows > ROWS_PER_ENTRY || bytes > REPORT_BYTES_PER_ENTRY)) return false;
    this.#rows = rows;
    this.#bytes = bytes;
    if (report && hasEnded(report.clientStatus)) this.ends.add(report.id);
    const last = this.nodes.at(-1);
    if (last?.nodeId !== nodeId) this.nodes.push({ nodeId, reports: report ? [report] : [] });
    else if (report) last.reports.push(report);
    return true;
  }
}

/** Collects the reports of all nodes, and writes them in as few log entries as possible. */
export class Reports {
  readonly #ports: ReportsPorts;
  /** The entry that still takes reports. */
  #open: ReportEntry | undefined;
  /** The entries that are written next, in this order. */
  readonly #closed: ReportEntry[] = [];
  /** All entries that have not been applied or refused yet. */
  readonly #underway = new Set<ReportEntry>();

  constructor(ports: ReportsPorts) {
    this.#ports = ports;
  }

  /** Resolves when the reports are written. */
  add(nodeId: string, reports: readonly AllocationReport[]): Promise<Result<void>> {
    if (reports.length <= 1) return this.#addOne(nodeId, reports[0] && withinSizeLimits(reports[0]));
    return allWritten(new Set(reports.map((report) => this.#addOne(nodeId, withinSizeLimits(report)))));
  }

  /** Returns the write of a report that this allocation has ended, if one is under way. */
  endUnderway(allocId: string): Promise<unknown> | undefined {
    for (const { ends, written } of this.#underway) if (ends.has(allocId)) return written;
    return undefined;
  }

  #addOne(nodeId: string, report: AllocationReport | undefined): Promise<Result<void>> {
    if (this.#open?.add(nodeId, report)) return this.#open.written;
    const entry = this.#openEntry();
    entry.add(nodeId, report);
    return entry.written;
  }

  #openEntry(): ReportEntry {
    if (this.#open) this.#close(this.#open);
    const entry = new ReportEntry();
    this.#open = entry;
    this.#underway.add(entry);
    void entry.written.then(() => this.#underway.delete(entry));
    this.#ports.after(GATHER_MS, () => this.#close(entry));
    return entry;
  }

  /** Queues an entry that is full or has waited long enough. */
  #close(entry: ReportEntry): void {
    if (entry !== this.#open) return;
    this.#open = undefined;
    if (this.#closed.push(entry) === 1) this.#ports.afterInput(() => this.#writeNext());
  }

  /** Writes one entry in each turn of the event loop. */
  #writeNext(): void {
    const entry = this.#closed.shift();
    if (entry) void this.#write(entry.nodes.splice(0)).then(entry.settle);
    if (this.#closed.length > 0) this.#ports.afterInput(() => this.#writeNext());
  }

  /**
   * Writes reports together with the evaluations that they cause. If the evaluations were written separately, a crash
   * between the two writes could lose them.
   */
  #write(sent: readonly NodeReport[]): Promise<Result<void>> {
    const store = this.#ports.store();
    const nodes = sent.map(({ nodeId, reports }) => ({ nodeId, reports: withLostWorkSettled(store, reports ?? []) }));
    const evaluations = evaluationsAfter(store, nodes, this.#ports);
    const commandOf = (together: readonly Evaluation[]): Command => ({
      name: "nodeReports",
      payload: { nodes, evaluations: together },
    });
    return allWritten([proposeWith(this.#ports.propose, evaluations, commandOf)]);
  }
}

async function allWritten(writes: Iterable<Promise<Result<unknown>>>): Promise<Result<void>> {
  const results = await Promise.all(writes);
  return results.find((result) => !result.ok) ?? ok(undefined);
}

/**
 * Creates the evaluations that reports cause. A job gets one if an allocation has just failed and may need a
 * replacement, if a replacement may have waited for its end, if an allocation was unknown and may have been replaced,
 * or if the health of an allocation lets its rollout continue.
 */
export function evaluationsAfter(
  store: Store,
  nodes: readonly NodeReport[],
  { clock, random }: Pick<ReportsPorts, "clock" | "random">,
): Evaluation[] {
  const jobs = new Map<Job, EvaluationTrigger>();
  for (const { nodeId, reports } of nodes) {
    for (const report of reports ?? []) {
      const trigger = triggerOf(store, nodeId, report);
      const job = trigger && jobOfReport(store, nodeId, report);
      if (job) jobs.set(job, trigger);
    }
  }
  const origin = (): { id: string; nowMs: number } => ({ id: uuidFrom(random), nowMs: clock.nowMs() });
  return [
    ...[...jobs].map(([job, trigger]) => newEvaluation(job, trigger, origin(), { jobModifyIndex: job.jobModifyIndex })),
    ...continuingEvaluations(store, nodes, origin),
  ];
}

/** Returns the trigger of the evaluation that a report causes, or undefined if it causes none. */
function triggerOf(
  store: Store,
  nodeId: string,
  { id, clientStatus }: AllocationReport,
): EvaluationTrigger | undefined {
  if (clientStatus === "failed" || clientStatus === "lost") return "alloc-failure";
  const slot = store.allocations.slotOf(id);
  if (slot === undefined) return undefined;
  const holdsBackReplacement = isExclusive(store, slot) && isStopping(store, slot);
  if (clientStatus === "complete" && holdsBackReplacement) return "alloc-stop";
  if (clientStatus === "complete" && mayHaveAbsentOriginal(store, slot)) return "alloc-stop";
  if (store.allocations.clientAt(slot) !== "unknown") return undefined;
  // If the node is not ready yet, a live allocation needs no evaluation now. Its job gets one when the node becomes
  // ready.
  const isLate = store.nodes.get(nodeId)?.status === "ready";
  return isLate || hasEnded(clientStatus) ? "reconnect" : undefined;
}

/** Whether a batch allocation may stand in for one whose node is away, which is not needed once the work is done. */
function mayHaveAbsentOriginal(store: Store, slot: number): boolean {
  const { job, group } = store.allocations.versionAt(slot);
  if (job.type !== "batch" || !absenceRules(group)?.isReplaced) return false;
  return readAllocation(store, slot).alloc.previousAllocation !== "";
}

/**
 * Returns the job of a reported allocation. Returns undefined if the allocation belongs to another node or was already
 * known to have ended, or if the job was stopped.
 */
function jobOfReport(store: Store, nodeId: string, { id: allocId, clientStatus }: AllocationReport): Job | undefined {
  const { allocations, nodes } = store;
  const slot = allocations.slotOf(allocId);
  if (slot === undefined) return undefined;
  const before = allocations.clientAt(slot);
  // A node may report a stopped batch allocation as complete, and only then learn that a restored snapshot wants it to
  // run. The node then corrects the status to lost, and the job needs an evaluation so that the work runs again.
  const isCorrected = before === "complete" && clientStatus === "lost" && allocations.desiredAt(slot) === "run";
  if (hasEnded(before) && !isCorrected) return undefined;
  // Ignore reports about the allocations of other nodes, as the state machine does. A node could otherwise use them to
  // cause any number of evaluations.
  if (nodes.idAt(allocations.columns.node.get(slot)) !== nodeId) return undefined;
  const { namespace, id } = allocations.jobAt(slot);
  const current = store.job(namespace, id);
  return current?.stop ? undefined : current;
}

/**
 * Leaves out details and services that are too large to be stored. The report is not refused, because the scheduler
 * needs its status.
 */
export function withinSizeLimits(report: AllocationReport): AllocationReport {
  if (report.services === null && report.details.length <= RECORD_BYTES_MAX) return report;
  const details = report.details.length > RECORD_BYTES_MAX ? new Uint8Array() : report.details;
  const services = (report.services ?? []).length > SERVICES_PER_GROUP_MAX ? null : report.services;
  const isLong = reportBytes({ details: new Uint8Array(), services }) > RECORD_BYTES_MAX;
  return { ...report, details, services: isLong ? null : services };
}
