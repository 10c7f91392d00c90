/** Defines the rows of a region's overview, and answers the lists of jobs and nodes from them. */
import { ok, orThrow, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import { JobListStub, NodeListStub } from "#core/model";
import type { Struct } from "#core/schema";
import { rowKey, type Store } from "#core/store";
import { decodeBinary, encodeBinary, encodeJson } from "#core/wire";
import { encodeList } from "../json-list.ts";
import { isInNamespace } from "../pages.ts";
import type { HttpPorts, OverviewName } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { jobStub, nodeStub } from "../stubs.ts";
import { NS_PER_MS, type Part, type Question, withoutData } from "./survey.ts";

type Ports = Pick<HttpPorts, "overviews" | "yieldQueue">;

interface Kind<T> {
  readonly name: OverviewName;
  readonly noun: Struct<T>;
  /**
   * The fields that a filter may use. The live list filters whole objects, so only the fields that mean the same in a
   * row of the overview are allowed.
   */
  readonly filterable: readonly (keyof T & string)[];
  readonly isShown: (row: T, request: ApiRequest) => boolean;
  readonly token: (row: T) => string;
  /** Turns a token into a key by which the rows are sorted. */
  readonly position: (token: string) => string;
}

const jobs: Kind<JobListStub> = {
  name: "jobs",
  noun: JobListStub,
  filterable: ["id", "parentId", "name", "namespace", "datacenters", "nodePool", "type", "priority", "stop", "status"],
  isShown: (job, request) => isInNamespace(request)(job) && request.sees?.(job.namespace) !== false,
  token: ({ namespace, id }) => `${namespace}.${id}`,
  position: (token) => rowKey(token.slice(0, token.indexOf(".")), token.slice(token.indexOf(".") + 1)),
};

const nodes: Kind<NodeListStub> = {
  name: "nodes",
  noun: NodeListStub,
  filterable: ["id", "name", "datacenter", "nodePool", "nodeClass", "schedulingEligibility", "status"],
  isShown: () => true,
  token: ({ id }) => id,
  position: (token) => token,
};

export function readOverview(store: Store, name: OverviewName): { index: number; rows: Iterable<Uint8Array> } {
  const index = name === "jobs" ? store.tableIndex("jobs", "job_summaries") : store.tableIndex("nodes");
  return { index: Math.max(index, store.restoration.index), rows: name === "jobs" ? jobRows(store) : nodeRows(store) };
}

function* jobRows(store: Store): Generator<Uint8Array> {
  for (const job of store.jobs.clone().values())
    yield encodeBinary(JobListStub, jobStub(job, store.summary(job.namespace, job.id), false));
}

function* nodeRows(store: Store): Generator<Uint8Array> {
  for (const node of store.nodes.values()) {
    const stub = nodeStub(node, { resources: false, os: true });
    yield encodeBinary(NodeListStub, { ...stub, drivers: null, hostVolumes: null, lastDrain: null });
  }
}

/** Returns undefined if there is no overview, or if it cannot answer the question. */
export async function fromOverview(question: Question, ports: Ports): Promise<Part | undefined> {
  if (question.request.endpoint === "jobs.list") return pageOf(jobs, question, ports);
  return question.request.endpoint === "nodes.list" ? pageOf(nodes, question, ports) : undefined;
}

async function pageOf<T extends { readonly id: string }>(
  kind: Kind<T>,
  question: Question,
  { overviews, yieldQueue }: Ports,
): Promise<Part | undefined> {
  const { options, memory, cancellation } = question.request;
  const [overview, isShown] = [overviews.get(question.region, kind.name), selectionOf(kind, question)];
  if (!overview || !isShown) return undefined;
  const all = await overview.rows();
  const page = await encodeList(decoded(kind.noun, options.reverse ? all.toReversed() : all), {
    encode: (row) => encodeJson(kind.noun, row),
    token: kind.token,
    perPage: options.perPage,
    isShown,
    yieldQueue,
    memory,
    cancellation,
  });
  if (!page.ok) return undefined;
  return {
    ...withoutData(question.region, "last-known"),
    ageNs: Math.round(overview.ageMs) * NS_PER_MS,
    isTruncated: overview.isTruncated,
    chunks: [Buffer.from(`[${page.value.items.join(",")}]`)],
    nextToken: page.value.nextToken ?? "",
  };
}

function selectionOf<T extends { readonly id: string }>(
  kind: Kind<T>,
  { request, nextToken }: Question,
): ((row: T) => Result<boolean>) | undefined {
  const { filter: expression, prefix, reverse } = request.options;
  const filter = expression === "" ? undefined : compileFilter(kind.noun, expression);
  if (filter && !filter.ok) return undefined;
  if ([...(filter?.value.fields ?? [])].some((field) => !kind.filterable.some((each) => each === field)))
    return undefined;
  const start = kind.position(nextToken);
  return (row) => {
    const position = kind.position(kind.token(row));
    const isOnPage = nextToken === "" || (reverse ? position <= start : position >= start);
    if (!isOnPage || !row.id.startsWith(prefix) || !kind.isShown(row, request)) return ok(false);
    return filter?.value.test(row) ?? ok(true);
  };
}

function* decoded<T>(noun: Struct<T>, rows: readonly Uint8Array[]): Generator<T> {
  for (const row of rows) yield orThrow(decodeBinary(noun, row));
}
