import { err, ok, ownMember, type Result } from "#core/base";
import {
  type Job,
  JobScaleStatus,
  ScalingPolicy,
  ScalingPolicyListStub,
  ScalingRequest,
  ScalingStatus,
  type TaskGroupScaleStatus,
} from "#core/model";
import { empty } from "#core/schema";
import { type JobScalingPolicy, rowKey, type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { isInNamespace } from "../pages.ts";
import { answer } from "../read.ts";
import { failed } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";
import { registerReply } from "./job-writes.ts";
import { submitterOf } from "./submitter.ts";

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

const scale: Handler = async (request, ports) => {
  const body = decodeBody(ScalingRequest, request.body);
  if (!body.ok) return failed(body.failure);
  const target = targetOf(body.value, idOf(request));
  if (!target.ok) return failed(target.failure);
  const { count, message, error, meta, jobModifyIndex } = body.value;
  const scaled = await ports.jobs.scale({
    namespace: request.namespace,
    jobId: idOf(request),
    group: target.value,
    count,
    message,
    error,
    meta,
    jobModifyIndex,
    submitter: submitterOf(request, body.value.policyOverride),
  });
  return scaled.ok ? registerReply(scaled.value, {}, true) : failed(scaled.failure);
};

function targetOf({ target }: ScalingRequest, jobId: string): Result<string> {
  const job = target?.["Job"] ?? "";
  if (job !== "" && job !== jobId)
    return err("bad_request", "job ID in payload did not match URL", { field: "Target.Job" });
  const group = target?.["Group"] ?? "";
  return group === ""
    ? err("bad_request", "missing task group name for scaling action", { field: "Target.Group" })
    : ok(group);
}

const status: Handler = (request, ports) => {
  const { namespace } = request;
  const id = idOf(request);
  return answer(
    {
      watch: [
        watchKey.row("jobs", id, namespace),
        watchKey.row("scaling_event", id, namespace),
        watchKey.allocsOfJob(namespace, id),
      ],
      find: (store) => {
        const job = store.job(namespace, id);
        if (!job) return ok({ index: store.lastIndex, json: undefined, missing: "job not found" });
        const { columns } = store.allocations;
        const changes = store.allocations.ofJob(namespace, id).map((slot) => columns.modifyIndex.get(slot));
        const eventsIndex = store.scalingEventsOf(namespace, id)?.modifyIndex ?? 0;
        const index = changes.reduce((latest, each) => Math.max(latest, each), Math.max(job.modifyIndex, eventsIndex));
        return ok({ index, json: () => ok(encodeJson(JobScaleStatus, scaleStatus(store, job))) });
      },
    },
    request,
    ports,
  );
};

function scaleStatus(store: Store, job: Job): JobScaleStatus {
  const events = store.scalingEventsOf(job.namespace, job.id)?.groups ?? {};
  const groups = new Map<string, { -readonly [K in keyof TaskGroupScaleStatus]: TaskGroupScaleStatus[K] }>(
    (job.taskGroups ?? []).map(({ name, count: desired }) => [
      name,
      { desired, placed: 0, running: 0, healthy: 0, unhealthy: 0, events: ownMember(events, name) ?? null },
    ]),
  );
  const { allocations } = store;
  for (const slot of allocations.ofJob(job.namespace, job.id)) {
    const counts = groups.get(allocations.versionAt(slot).group.name);
    if (!counts || !allocations.isLiveAt(slot)) continue;
    counts.placed++;
    if (allocations.clientAt(slot) === "running") counts.running++;
    if (allocations.healthAt(slot) === "healthy") counts.healthy++;
    else if (allocations.healthAt(slot) === "unhealthy") counts.unhealthy++;
  }
  return {
    jobId: job.id,
    namespace: job.namespace,
    jobCreateIndex: job.createIndex,
    jobModifyIndex: job.modifyIndex,
    jobStopped: job.stop,
    taskGroups: Object.fromEntries(groups),
  };
}

/** The parts of a listing that select the policies of a request. */
function selection(request: ApiRequest) {
  const [job, type] = [request.query("job") ?? "", request.query("type") ?? ""];
  const { prefix, nextToken, reverse: isReversed } = request.options;
  const from = nextToken !== "" && isReversed ? rowKey(nextToken, "\uffff") : nextToken;
  const isOfNamespace = isInNamespace(request);
  return {
    rows: (store: Store) => ok(store.scalingPolicies.clone().values(prefix, { from, isReversed })),
    isShown: (policy: JobScalingPolicy): boolean =>
      isOfNamespace(policy) && (job === "" || policy.target?.["Job"] === job) && policy.type.startsWith(type),
    token: (policy: JobScalingPolicy) => policy.id,
  };
}

const statuses: Handler = (request, ports) => {
  const selected = selection(request);
  return readList(
    {
      ...selected,
      noun: ScalingStatus,
      watch: () => [watchKey.table("jobs"), watchKey.table("scaling_event")],
      isShown: (policy, store) => selected.isShown(policy) && ports.autoscaler.statusOf(store, policy) !== undefined,
      stub: (policy, store) => ports.autoscaler.statusOf(store, policy) ?? empty(ScalingStatus),
      index: (store) => store.tableIndex("jobs", "scaling_event"),
    },
    request,
    ports,
  );
};

const policies: Handler = (request, ports) =>
  readList(
    {
      ...selection(request),
      noun: ScalingPolicyListStub,
      watch: () => [watchKey.table("jobs")],
      stub: ({ id, enabled, type, target, createIndex, modifyIndex }: JobScalingPolicy) => ({
        id,
        enabled,
        type,
        target,
        createIndex,
        modifyIndex,
      }),
      index: (store) => store.tableIndex("jobs"),
    },
    request,
    ports,
  );

const policy = readOne(
  ScalingPolicy,
  "policy not found",
  () => [watchKey.table("jobs")],
  (store, request) =>
    ok(
      [...store.scalingPolicies.values(rowKey(idOf(request), ""))].find(
        ({ namespace }) => !request.sees || namespace === request.namespace,
      ),
    ),
  (store) => store.tableIndex("jobs") || 1,
);

export const scalingHandlers = {
  "job.scale": scale,
  "job.scale.status": status,
  "scaling.policies": policies,
  "scaling.policy": policy,
  "scaling.statuses": statuses,
} satisfies Partial<Handlers>;
