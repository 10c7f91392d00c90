/** Measures the state itself: its memory, its snapshots, and the cost of frozen views for the writer. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { orThrow } from "#core/base";
import { persist, restore } from "#core/fsm";
import { freeze, readAllocation, type Store } from "#core/store";
import { checkout } from "#test/support";
import { report } from "../ratio.ts";
import { threadMs } from "../scheduler/thread-time.ts";
import { settledBytes } from "./memory.ts";
import { ALLOCATIONS_PER_JOB, FilledRegion } from "./region.ts";

/** A flat JavaScript object with the 25 fields of an allocation takes this much memory in Node 20. */
const FLAT_OBJECT_BYTES = 448;
const WARM_UP_JOBS = 20;
const ENCODING_PAIRS = 5;
const PACKED_RECORDS = 200_000;
const RESTORES = 3;
const COMPARED_ALLOCATIONS = 1000;
const VIEWS = 100;
/** Single pairs scatter by 20 percentage points, so many are needed to tell whether the goal is met. */
const VIEW_PAIRS = 61;
const JOBS_PER_WRITE_ROUND = 50;

interface PackrPackage {
  readonly Packr: new (options: object) => { pack(value: unknown): Uint8Array };
}

export async function fill(jobs: number): Promise<{ region: FilledRegion; isMet: boolean }> {
  // Warm up first, so that the compiled code and the young generation of the heap are not counted as part of the state.
  runJobs(new FilledRegion(WARM_UP_JOBS), WARM_UP_JOBS);
  const before = await settledBytes();
  const region = runJobs(new FilledRegion(jobs), jobs);
  const bytes = ((await settledBytes()) - before) / region.store.allocations.size;
  report({ name: `resident bytes for each of ${region.store.allocations.size} allocations`, values: [bytes] });
  return {
    region,
    isMet: report({ name: "memory of an allocation ÷ flat object", values: [bytes / FLAT_OBJECT_BYTES], atMost: 0.6 }),
  };
}

function runJobs(region: FilledRegion, jobs: number): FilledRegion {
  for (let number = 0; number < jobs; number++) region.run(`job-${number}`);
  const { size } = region.store.allocations;
  if (size !== jobs * ALLOCATIONS_PER_JOB) throw new Error(`only ${size} allocations were placed`);
  return region;
}

export function snapshots(store: Store): boolean {
  const { size } = store.allocations;
  const packingRate = packingMeter(store);
  let pieces: Uint8Array[] = [];
  const ratios = Array.from({ length: ENCODING_PAIRS }, () => {
    using state = persist(store);
    return size / timeOf(() => (pieces = [...state])) / packingRate();
  });
  const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  const seconds = Array.from({ length: RESTORES }, () => {
    let restored = store;
    const tookMs = timeOf(() => (restored = orThrow(restore(pieces))));
    checkSame(store, restored);
    return (tookMs / 1000) * (1e6 / size);
  });
  return [
    report({ name: "bytes of a snapshot for each allocation", values: [bytes / size], atMost: 100 }),
    report({ name: "rate of encoding a snapshot ÷ msgpackr with shared records", values: ratios, atLeast: 3 }),
    report({ name: "CPU seconds to restore a million allocations", values: seconds, atMost: 2 }),
  ].every(Boolean);
}

/** Returns a function that measures how many flat allocations msgpackr encodes in a millisecond. */
function packingMeter(store: Store): () => number {
  const { Packr } = createRequire(join(checkout, "test/tools/package.json"))("msgpackr") as PackrPackage;
  const packr = new Packr({ structures: [] });
  const records = Array.from({ length: COMPARED_ALLOCATIONS }, (_, slot) =>
    Object.fromEntries(
      Object.entries(readAllocation(store, slot).alloc).filter(([, value]) => typeof value !== "object"),
    ),
  );
  const packAll = (): void => {
    for (let at = 0; at < PACKED_RECORDS; at++) packr.pack(records[at % records.length]);
  };
  return () => PACKED_RECORDS / timeOf(packAll);
}

function checkSame(store: Store, restored: Store): void {
  const { size } = store.allocations;
  const textOf = (from: Store, slot: number): string => JSON.stringify(readAllocation(from, slot));
  for (let slot = 0; slot < size; slot += size / COMPARED_ALLOCATIONS)
    if (restored.allocations.size !== size || textOf(store, slot) !== textOf(restored, slot))
      throw new Error(`the restored state differs at allocation ${store.allocations.idAt(slot)}`);
}

/** Measures how much slower node reports are applied while frozen views of a hundred earlier states are open. */
export function frozenViews(region: FilledRegion, jobs: number): boolean {
  const write = (round: number, views: number): number => {
    const ids = Array.from(
      { length: JOBS_PER_WRITE_ROUND },
      (_, at) => `job-${(round * JOBS_PER_WRITE_ROUND + at) % jobs}`,
    );
    const entries = ids.flatMap((id) => region.reportsOf(id, "running"));
    const open = entries.slice(0, views).map((entry) => {
      region.applyAll([entry]);
      return freeze(region.store);
    });
    const tookMs = timeOf(() => region.applyAll(entries));
    for (const view of open) view[Symbol.dispose]();
    return tookMs;
  };
  const percents = Array.from({ length: VIEW_PAIRS }, (_, round) => {
    const withViewsMs = write(round, VIEWS);
    return 100 * (withViewsMs / write(round, 0) - 1);
  });
  return report({
    name: `slowdown of the writer by ${VIEWS} open snapshots, in percent`,
    values: percents,
    atMost: 10,
  });
}

function timeOf(work: () => unknown): number {
  const beganMs = threadMs();
  work();
  return threadMs() - beganMs;
}
