import type { Job } from "#core/model";
import { checkPlan } from "#core/pipeline";
import { computedClassOf, type Decision } from "#core/scheduler";
import type { RegionBook } from "#test/models";
import { cpuSeconds, report } from "../ratio.ts";
import { decide, fillerOf, jobOf, NODE_SIZE, nodeOf, regionOf, run, spreadOver, verify } from "./region.ts";
import { scanSeconds } from "./table-scan.ts";

const RUNS = 9;
/** The first runs are not counted, because the JIT compiler is still warming up. */
const WARM_UP_RUNS = 3;
const NODE_COUNTS = [500, 1000, 5000, 10_000];
const RACK_COUNTS = [25, 50, 75];
const JOB_SIZES = [50, 300, 600, 900, 1200];

interface Region {
  readonly book: RegionBook;
  readonly racks: number;
}

/** A registered job that has no allocations yet, so that every evaluation places all of them. */
interface Case {
  readonly book: RegionBook;
  readonly job: Job;
  readonly count: number;
}

/** Measures the processor time of complete evaluations, with feasibility, ports and metrics. No plan is written. */
export function schedulerRates(): boolean {
  const regions = RACK_COUNTS.flatMap((racks) => NODE_COUNTS.map((nodes) => ({ book: regionOf(nodes, racks), racks })));
  const [plain, spread] = [matrix(regions, false), matrix(regions, true)];
  const sizes = [regionOf(100), ...regions.slice(0, NODE_COUNTS.length).map(({ book }) => book)];
  return [
    compareWithScan("without spread", plain, 8),
    compareWithScan("with spread", spread, 10),
    growth(sizes, 1000, 0.25),
    growth(sizes, 1),
    fullAgainstEmpty(),
    planCheckShare(plain.slice(0, NODE_COUNTS.length * JOB_SIZES.length)),
    classes(),
  ].every((isMet) => isMet);
}

function repeat<T>(measure: () => T): T[] {
  return Array.from({ length: WARM_UP_RUNS + RUNS }, measure).slice(WARM_UP_RUNS);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function caseOf(book: RegionBook, count: number, size: number, known: Partial<Job> = {}): Case {
  const job = jobOf(count, size, { id: `job-${book.entries.length}`, ...known });
  book.register(job);
  verify(book.store, decide(book.store, job), count);
  return { book, job, count };
}

function secondsPerPlacement(cases: readonly Case[], times = 1): number {
  const seconds = cpuSeconds(() => {
    for (let time = 0; time < times; time++) for (const { book, job } of cases) decide(book.store, job);
  });
  return seconds / times / sum(cases.map(({ count }) => count));
}

/** Combines every region with every job size. Five allocations fill a node, and the jobs may run in half of the racks. */
function matrix(regions: readonly Region[], hasSpread: boolean): Case[] {
  return regions.flatMap(({ book, racks }) => {
    const rTarget = Array.from({ length: Math.ceil(racks / 2) }, (_, rack) => `r${rack}`).join();
    const constraints = [{ lTarget: "${meta.rack}", operand: "set_contains_any", rTarget }];
    const spreads = hasSpread ? spreadOver("${meta.rack}") : null;
    return JOB_SIZES.map((count) => caseOf(book, count, 6000, { constraints, spreads }));
  });
}

function compareWithScan(kind: string, cases: readonly Case[], atLeast: number): boolean {
  const name = `placements/CPU-s ÷ table scan, ${kind}`;
  const pairs = repeat(() => ({ scan: scanSeconds(), own: secondsPerPlacement(cases) }));
  const isMet = report({ name, values: pairs.map(({ scan, own }) => scan / own), atLeast });
  report({ name: `CPU µs per placement, ${kind}`, values: pairs.map(({ own }) => own * 1e6) });
  const hardest = cases.filter(({ book, count }) => book.store.nodes.size === 10_000 && count === 50);
  const values = pairs.map(({ scan }) => scan / secondsPerPlacement(hardest));
  report({ name: `${name}, only jobs of 50 on 10,000 nodes`, values });
  return isMet;
}

/**
 * Measures how the cost of a placement grows with the number of nodes. Every evaluation looks at all nodes once, so the
 * cost of a small job grows faster than that of a large one.
 */
function growth(books: readonly RegionBook[], count: number, atMost?: number): boolean {
  const cases = books.map((book) => caseOf(book, count, 50));
  const sizes = books.map(({ store }) => Math.log(store.nodes.size));
  const values = repeat(() =>
    slope(
      sizes,
      cases.map((each) => Math.log(secondsPerPlacement([each], 3))),
    ),
  );
  return report({ name: `exponent of the cost from 100 to 10,000 nodes, jobs of ${count}`, values, atMost });
}

/** Returns the slope of the line that fits the points best (least squares). */
function slope(xs: readonly number[], ys: readonly number[]): number {
  const centred = xs.map((x) => x - sum(xs) / xs.length);
  return sum(centred.map((x, at) => x * (ys[at] as number))) / sum(centred.map((x) => x * x));
}

/**
 * Compares the placement rate in a region that is 95 % full with that in an empty one. The scheduler itself fills the
 * region with 95,000 allocations, in jobs of 1000.
 */
function fullAgainstEmpty(): boolean {
  const size = NODE_SIZE / 100;
  const filled = regionOf(1000);
  for (let number = 0; number < 95; number++) run(filled, fillerOf(number, size), 1000);
  const [vacant, full] = [caseOf(regionOf(1000), 1000, size), caseOf(filled, 1000, size)];
  const values = repeat(() => secondsPerPlacement([vacant], 10) / secondsPerPlacement([full], 10));
  return report({ name: "rate at 95 % full ÷ empty", values, atLeast: 0.9 });
}

function planCheckShare(cases: readonly Case[]): boolean {
  const values = repeat(() => {
    let [scheduling, checking] = [0, 0];
    for (const { book, job } of cases) {
      let decision: Decision;
      scheduling += cpuSeconds(() => (decision = decide(book.store, job)));
      checking += cpuSeconds(() => checkPlan(book.store, decision));
    }
    return checking / scheduling;
  });
  return report({ name: "CPU of the plan check ÷ CPU of scheduling", values, atMost: 0.15 });
}

function classes(): boolean {
  const { size } = new Set(Array.from({ length: 10_000 }, (_, number) => computedClassOf(nodeOf(number))));
  return report({
    name: "computed classes of 10,000 nodes with their own names and addresses",
    values: [size],
    atMost: 10,
  });
}
