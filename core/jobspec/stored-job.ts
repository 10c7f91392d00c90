/** Turns a job as an API caller submitted it (a draft) into a stored job. */
import {
  type ConsulConnect,
  type ConsulProxy,
  Job,
  type JobDraft,
  type NetworkResource,
  type Port,
  type ScalingPolicy,
  type Service,
  type Task,
  type TaskDraft,
  type TaskGroup,
  type TaskGroupDraft,
  UpdateStrategy,
  type WorkloadIdentity,
  PRIORITY_DEFAULT,
} from "#core/model";
import { empty, storedForm } from "#core/schema";
import { emptyToNull } from "./canonical-parts.ts";
import { KILL_TIMEOUT_DEFAULT_NS } from "./canonical-policies.ts";
import { canonicalise } from "./canonicalise.ts";

/** The references in the name of a service that the servers replace. Nodes replace all others. */
export const NAME_REFERENCE = /\$\{(JOB|TASKGROUP|TASK|BASE)\}/g;

export interface StoreOptions {
  /** Returns a new UUID. Scaling policies need one. */
  readonly newId: () => string;
}

/**
 * Fills in the names, namespaces and targets of a stored job, and drops deprecated fields. The `mutate-*.ts` files add
 * tasks, ports and constraints afterwards.
 */
export function storedJob(draft: JobDraft, options: StoreOptions): Job {
  const canonical = canonicalise(draft);
  const job = storedForm(Job, canonical);
  const { parameterizedJob, update } = job;
  return {
    ...job,
    meta: emptyToNull(job.meta),
    priority: job.priority || PRIORITY_DEFAULT,
    consulNamespace: "",
    datacenters: job.datacenters === null || job.datacenters.length === 0 ? ["*"] : job.datacenters,
    nodePool: job.nodePool || "default",
    parameterizedJob:
      parameterizedJob === null ? null : { ...parameterizedJob, payload: parameterizedJob.payload || "optional" },
    update: jobUpdate(update),
    taskGroups:
      job.taskGroups?.map((group, index) =>
        storedGroup(group, canonical.taskGroups?.[index] as TaskGroupDraft, job, options),
      ) ?? null,
  };
}

/** Keeps only `stagger` and `max_parallel` of the job's own `update` block. The groups hold the rest. */
function jobUpdate(update: Job["update"]): Job["update"] {
  if (update === null || update.maxParallel === 0) return empty(UpdateStrategy);
  return empty(UpdateStrategy, { staggerNs: update.staggerNs, maxParallel: update.maxParallel });
}

function storedGroup(group: TaskGroup, draft: TaskGroupDraft, job: Job, options: StoreOptions): TaskGroup {
  return {
    ...group,
    meta: emptyToNull(group.meta),
    stopAfterClientDisconnectNs: null,
    maxClientDisconnectNs: null,
    preventRescheduleOnLost: false,
    networks: group.networks?.map(storedNetwork) ?? null,
    scaling: group.scaling === null ? null : storedScaling(group.scaling, job, group, undefined, options),
    services: emptyToNull(group.services?.map((service) => storedService(service, job, group, undefined)) ?? null),
    tasks:
      group.tasks?.map((task, index) => storedTask(task, draft.tasks?.[index] as TaskDraft, job, group, options)) ??
      null,
  };
}

export function storedNetwork(network: NetworkResource): NetworkResource {
  const withHostNetwork = (port: Port): Port => ({ ...port, hostNetwork: port.hostNetwork || "default" });
  return {
    ...network,
    device: "",
    reservedPorts: network.reservedPorts?.map(withHostNetwork) ?? null,
    dynamicPorts: network.dynamicPorts?.map(withHostNetwork) ?? null,
  };
}

function storedScaling(
  policy: ScalingPolicy,
  job: Job,
  group: TaskGroup,
  task: Task | undefined,
  options: StoreOptions,
): ScalingPolicy {
  const target = { Namespace: job.namespace, Job: job.id, Group: group.name };
  return {
    ...policy,
    // A group's policy always gets a new id. The API finds policies by id alone, so an id that the submitter chose
    // could shadow a policy of another namespace.
    id: task === undefined ? options.newId() : policy.id,
    type: policy.type || "horizontal",
    target: task === undefined ? target : { ...target, Task: task.name },
  };
}

/** Normalises the fields of a task that do not depend on its job. Injected proxy tasks need this step too. */
export function normalisedTask(task: Task): Task {
  const { resources } = task;
  return {
    ...withDefaultIdentity(task),
    killTimeoutNs: task.killTimeoutNs || KILL_TIMEOUT_DEFAULT_NS,
    env: emptyToNull(task.env),
    meta: emptyToNull(task.meta),
    resources:
      resources === null ? null : { ...resources, diskMb: 0, networks: resources.networks?.map(storedNetwork) ?? null },
  };
}

function storedTask(task: Task, draft: TaskDraft, job: Job, group: TaskGroup, options: StoreOptions): Task {
  return {
    ...normalisedTask(task),
    services: task.services?.map((service) => storedService(service, job, group, task)) ?? null,
    scalingPolicies:
      task.scalingPolicies?.map((policy, index) => ({
        ...storedScaling(policy, job, group, task, options),
        enabled: draft.scalingPolicies?.[index]?.enabled ?? true,
      })) ?? null,
  };
}

/**
 * Gives the task a default identity, which always has the same audience. If one of the named identities is called
 * `default`, its settings are used.
 */
function withDefaultIdentity(task: Task): Task {
  const named = task.identities?.find((identity) => identity.name === "default");
  const others = task.identities?.filter((identity) => identity !== named) ?? [];
  const own = named ?? task.identity;
  return {
    ...task,
    identity: {
      name: "default",
      audience: ["nomadproject.io"],
      changeMode: own?.changeMode ?? "",
      changeSignal: own?.changeSignal.toUpperCase() ?? "",
      env: own?.env ?? false,
      file: own?.file ?? false,
      filepath: own?.filepath ?? "",
      serviceName: own?.serviceName ?? "",
      ttlNs: own?.ttlNs ?? 0,
      extraClaims: own?.extraClaims ?? null,
    },
    identities: others.length > 0 ? others.map(storedIdentity) : null,
  };
}

function storedIdentity(identity: WorkloadIdentity): WorkloadIdentity {
  return { ...identity, changeSignal: identity.changeSignal.toUpperCase() };
}

/** See the `name` parameter at https://developer.hashicorp.com/nomad/docs/job-specification/service. */
function expandedName(name: string, job: Job, group: TaskGroup, task: Task | undefined): string {
  const names = { JOB: job.name, TASKGROUP: group.name, TASK: task?.name ?? "group" };
  const all = { ...names, BASE: `${names.JOB}-${names.TASKGROUP}-${names.TASK}` };
  return name.replace(NAME_REFERENCE, (_, key: keyof typeof all) => all[key]);
}

function storedService(written: Service, job: Job, group: TaskGroup, task: Task | undefined): Service {
  const service = { ...written, name: expandedName(written.name, job, group, task) };
  const { identity, connect } = service;
  return {
    ...service,
    namespace: job.namespace,
    taskName: task?.name ?? service.taskName,
    tags: emptyToNull(service.tags),
    canaryTags: emptyToNull(service.canaryTags),
    checks:
      service.checks?.map((check) => ({
        ...check,
        name: check.name || `service: "${service.name}" check`,
        taskName: check.taskName || (task?.name ?? ""),
      })) ?? null,
    identity:
      identity === null
        ? null
        : {
            ...storedIdentity(identity),
            name: identity.name || identityName(service, task),
            serviceName: service.name,
          },
    connect: connect === null ? null : storedConnect(connect),
  };
}

function storedConnect(connect: ConsulConnect): ConsulConnect {
  const { sidecarService } = connect;
  const proxy = sidecarService?.proxy ?? null;
  if (sidecarService === null || proxy === null) return connect;
  return { ...connect, sidecarService: { ...sidecarService, proxy: storedProxy(proxy) } };
}

function identityName(service: Service, task: Task | undefined): string {
  return `consul-service_${task === undefined ? "" : `${task.name}-`}${service.name}-${service.portLabel}`;
}

function storedProxy(proxy: ConsulProxy): ConsulProxy {
  return {
    ...proxy,
    upstreams:
      proxy.upstreams?.map((upstream) => ({ ...upstream, meshGateway: upstream.meshGateway ?? { mode: "" } })) ?? null,
  };
}
