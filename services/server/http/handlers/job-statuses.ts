import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import {
  type Deployment,
  isDeploymentActive,
  isParent,
  isTaskPaused,
  Job,
  JobStatusesAlloc,
  JobStatusesJob,
} from "#core/model";
import { bool, list, ref, struct, text as textField } from "#core/schema";
import { readAllocationStub, rowKey, type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { fromToken, isInNamespace, wantedNamespace, wrongToken } from "../pages.ts";
import { failed } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { filterOn, type Handler, type Handlers, readList } from "./handler.ts";

/** This text cannot occur inside a string, because JSON escapes quotes. */
const ALLOCATIONS_START = '"Allocs":[';

const JobNameBody = struct("NamespacedID", { id: textField(1), namespace: textField(2) });
export const StatusesBody = struct("JobStatusesRequest", {
  jobs: list(
    1,
    ref.of(() => JobNameBody),
  ),
  includeChildren: bool(2),
});

/** The jobs that a caller wants to see. Without `names`, all jobs of the namespace are selected. */
interface JobSelection {
  readonly names: readonly { readonly id: string; readonly namespace: string }[] | undefined;
  readonly withChildren: boolean;
}

function selectionOf(request: ApiRequest): Result<JobSelection> {
  const withChildren = queryBool(request.query, "include_children");
  if (!withChildren.ok) return withChildren;
  if (request.body === "") return ok({ names: undefined, withChildren: withChildren.value });
  const body = decodeBody(StatusesBody, request.body);
  if (!body.ok) return body;
  const { jobs, includeChildren } = body.value;
  if (!jobs || jobs.length === 0) return err("bad_request", "no jobs in request", { field: "Jobs" });
  const names = jobs.map(({ id, namespace }) => ({ id, namespace: namespace || request.namespace }));
  return ok({ names, withChildren: includeChildren || withChildren.value });
}

/** Returns the pagination token of a job. It includes the job's name, because several jobs may have the same index. */
const tokenOf = ({ modifyIndex, namespace, id }: Job): string => `${modifyIndex}.${namespace}.${id}`;

/** Returns the jobs in the order of their last changes: the newest first, or the oldest first with `reverse`. */
function rowsOf(store: Store, request: ApiRequest, { names, withChildren }: JobSelection): Result<Iterable<Job>> {
  const { nextToken, reverse } = request.options;
  const parts = /^(\d{1,15})\.([^.]+)\.(.+)$/s.exec(nextToken);
  if (nextToken !== "" && !parts) return wrongToken(nextToken);
  if (!names) {
    const from = parts ? `${parts[1]}.${rowKey(parts[2] as string, parts[3] as string)}` : undefined;
    return ok(store.jobs.sequence({ from, isReversed: !reverse }, wantedNamespace(request)));
  }
  // Remove duplicates first, because a caller may name a job thousands of times, and finding its children is slow.
  const named = new Set(names.map(({ id, namespace }) => store.job(namespace, id)).filter((job) => job !== undefined));
  const found = new Set(named);
  for (const job of named) {
    if (withChildren) for (const child of childrenOf(store, job)) found.add(child);
  }
  const ordered = [...found].sort(
    (left, right) => left.modifyIndex - right.modifyIndex || (tokenOf(left) < tokenOf(right) ? -1 : 1),
  );
  return ok(fromToken(ordered, tokenOf, { ...request, options: { ...request.options, reverse: !reverse } }));
}

function childrenOf(store: Store, { namespace, id, ...job }: Job): Job[] {
  if (!isParent({ namespace, id, ...job })) return [];
  return [...store.jobs.values(rowKey(namespace, `${id}/`))].filter(({ parentId }) => parentId === id);
}

/** Encodes the allocations one by one, because a job may have many thousands. The state may change in between. */
function* encodeStatus(job: Job, store: Store): Generator<string> {
  const text = encodeJson(JobStatusesJob, statusOf(job, store));
  const at = text.indexOf(ALLOCATIONS_START) + ALLOCATIONS_START.length;
  const slots = store.allocations.ofJob(job.namespace, job.id);
  yield text.slice(0, at);
  let separator = "";
  for (const slot of slots) {
    if (!store.allocations.isUsedAt(slot)) continue;
    yield separator + encodeJson(JobStatusesAlloc, allocationOf(store, slot));
    separator = ",";
  }
  yield text.slice(at);
}

/** Returns the status of a job without its allocations. */
function statusOf(job: Job, store: Store): JobStatusesJob {
  const latest = store.latestDeployment(job.namespace, job.id);
  return {
    id: job.id,
    namespace: job.namespace,
    name: job.name,
    type: job.type,
    nodePool: job.nodePool,
    datacenters: job.datacenters,
    priority: job.priority,
    version: job.version,
    submitTimeMs: job.submitTimeMs,
    modifyIndex: job.modifyIndex,
    allocs: [],
    groupCountSum: (job.taskGroups ?? []).reduce((sum, { count }) => sum + count, 0),
    childStatuses: isParent(job) ? childrenOf(store, job).map(({ status }) => status) : null,
    parentId: job.parentId,
    latestDeployment: latest ? deploymentOf(latest) : null,
    stop: job.stop,
    isPack: Object.hasOwn(job.meta ?? {}, "pack.name"),
    status: job.status,
  };
}

function allocationOf(store: Store, slot: number): JobStatusesAlloc {
  const mayPause = store.allocations.versionAt(slot).group.tasks?.some(({ schedule }) => schedule !== null) ?? false;
  const alloc = readAllocationStub(store, slot, { resources: false, taskStates: mayPause, description: false });
  const { id, taskGroup: group, clientStatus, nodeId, jobVersion, followupEvalId, deploymentStatus } = alloc;
  const { canary = false, healthy = null } = deploymentStatus ?? {};
  const hasPausedTask = Object.values(alloc.taskStates ?? {}).some((state) => state !== null && isTaskPaused(state));
  const shown = { canary, healthy };
  return { id, group, clientStatus, nodeId, jobVersion, followupEvalId, deploymentStatus: shown, hasPausedTask };
}

function deploymentOf(deployment: Deployment): NonNullable<JobStatusesJob["latestDeployment"]> {
  const { id, jobVersion, status, statusDescription } = deployment;
  const withCanaries = Object.values(deployment.taskGroups ?? {}).filter(({ desiredCanaries }) => desiredCanaries > 0);
  return {
    id,
    isActive: isDeploymentActive(deployment),
    jobVersion,
    status,
    statusDescription,
    allAutoPromote: withCanaries.every(({ autoPromote }) => autoPromote),
    requiresPromotion: status === "running" && withCanaries.some(({ promoted }) => !promoted),
  };
}

const statuses: Handler = (request, ports) => {
  const selection = selectionOf(request);
  if (!selection.ok) return failed(selection.failure);
  const { names, withChildren } = selection.value;
  const isOfNamespace = isInNamespace(request);
  return readList(
    {
      noun: JobStatusesJob,
      watch: () => [watchKey.table("jobs"), watchKey.table("allocs"), watchKey.table("deployments")],
      rows: (store) => rowsOf(store, request, selection.value),
      isShown: (job: Job) => names !== undefined || (isOfNamespace(job) && (withChildren || job.parentId === "")),
      filter: filterOn(Job, (job: Job) => job),
      token: tokenOf,
      stub: statusOf,
      encode: encodeStatus,
      index: (store) => store.tableIndex("jobs", "allocs", "deployments"),
    },
    request,
    ports,
  );
};

export const jobStatuses = { "jobs.statuses": statuses } satisfies Partial<Handlers>;
