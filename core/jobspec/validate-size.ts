import type { Job, NetworkResource, Port, Task, TaskGroup } from "#core/model";
import { type Problems, quoted, when } from "./problems.ts";
import { ruleSizeProblems } from "./validate-rule-size.ts";
import { shapeProblems } from "./validate-shape.ts";

/** The maximum number of tasks in a group. A node stores and reports all of them whenever one changes. */
const TASKS_PER_GROUP_MAX = 128;
/** The maximum number of environment variables that a job gives to one task. A node builds them in one step. */
const VARIABLES_PER_TASK_MAX = 10_000;
/** The maximum product of a group's tasks and upstreams. A node resolves every upstream for every task. */
const TASK_UPSTREAMS_MAX = 5_000;
/** The maximum product of a group's tasks and the size of its services, which a node resolves when any task starts. */
const TASK_SERVICE_CHARACTERS_MAX = 16_000_000;
/** The maximum size of a group's services. A node reports them for every allocation. */
const SERVICE_CHARACTERS_MAX = 1_000_000;
/** The maximum size of the tags of a group's native services. The servers store at most 128 KiB of services for an allocation. */
const NATIVE_TAG_CHARACTERS_MAX = 100_000;
/** The maximum product of a group's tasks and the size of the metadata and port labels that each of them inherits. */
const TASK_INHERITED_CHARACTERS_MAX = 4 * 1024 * 1024;
/** The maximum number of checks that a node runs itself for an allocation. */
const NATIVE_CHECKS_PER_GROUP_MAX = 200;
const MOUNTS_PER_TASK_MAX = 256;
/** The maximum size of the names and settings in a group's networks. The servers store a copy for every allocation. */
const NETWORK_CHARACTERS_MAX = 16_384;

export function sizeProblems(job: Job): Problems {
  const ownFields = { ...job, taskGroups: null, payload: null };
  return [...shapeProblems("Job", ownFields), ...ruleSizeProblems(job), ...allocationProblems(job)];
}

/** Limits the work that a node does for an allocation in a single step, during which it cannot send heartbeats. */
function allocationProblems(job: Job): Problems {
  const { metaOptional, metaRequired } = job.parameterizedJob ?? {};
  const jobKeys = new Set([...Object.keys(job.meta ?? {}), ...(metaOptional ?? []), ...(metaRequired ?? [])]).size;
  const jobCharacters = JSON.stringify([job.meta, metaOptional, metaRequired]).length;
  return (job.taskGroups ?? []).flatMap((group) => {
    const subject = `Task group ${quoted(group.name)}`;
    return [
      ...groupSizeProblems(subject, group, jobKeys, jobCharacters),
      ...countProblems(subject, group),
      ...networkProblems(subject, group),
      ...shapeProblems(subject, group),
    ];
  });
}

function countProblems(subject: string, group: TaskGroup): Problems {
  const tasks = group.tasks ?? [];
  const services = [group, ...tasks].flatMap((owner) => owner.services ?? []);
  const checks = services.filter(({ provider }) => provider === "nomad").flatMap((each) => each.checks ?? []).length;
  const mounting = tasks.filter(({ volumeMounts }) => (volumeMounts ?? []).length > MOUNTS_PER_TASK_MAX);
  return [
    ...when([
      checks > NATIVE_CHECKS_PER_GROUP_MAX,
      `${subject} may have at most ${NATIVE_CHECKS_PER_GROUP_MAX} checks with provider "nomad", but has ${checks}; combine checks or split the group`,
    ]),
    ...mounting.map(
      ({ name, volumeMounts }) =>
        `${subject} may have at most ${MOUNTS_PER_TASK_MAX} volume_mount blocks in task ${quoted(name)}, but has ${volumeMounts?.length}`,
    ),
  ];
}

function networkProblems(subject: string, group: TaskGroup): Problems {
  const networks = networksOf(group);
  const settings = networks.map(({ mode, cidr, hostname, dns, cni }) => [mode, cidr, hostname, dns, cni]);
  const ports = networks.flatMap(portsOf).map(({ label, hostNetwork }) => label + hostNetwork);
  const { length } = JSON.stringify([settings, ports]);
  return when([
    length > NETWORK_CHARACTERS_MAX,
    `${subject} may have at most ${NETWORK_CHARACTERS_MAX} characters of network settings, but has ${length}; shorten the port labels and the dns and cni blocks`,
  ]);
}

function networksOf(group: TaskGroup): NetworkResource[] {
  return [group, ...(group.tasks ?? []).map(({ resources }) => resources)].flatMap((owner) => owner?.networks ?? []);
}

function portsOf({ reservedPorts, dynamicPorts }: NetworkResource): Port[] {
  return [...(reservedPorts ?? []), ...(dynamicPorts ?? [])];
}

function groupSizeProblems(subject: string, group: TaskGroup, jobKeys: number, jobCharacters: number): Problems {
  const tasks = group.tasks ?? [];
  const ports = networksOf(group).flatMap(portsOf);
  const upstreams = (group.services ?? []).flatMap(({ connect }) => connect?.sidecarService?.proxy?.upstreams ?? []);
  const shared = 2 * (jobKeys + keyCount(group.meta)) + 10 * ports.length + 3 * upstreams.length;
  const variablesOf = (task: Task): number => shared + 2 * keyCount(task.meta) + keyCount(task.env);
  const variables = tasks.reduce((most, task) => Math.max(most, variablesOf(task)), 0);
  const services = [group, ...tasks].flatMap((owner) => owner.services ?? []);
  const serviceCharacters = JSON.stringify(services).length;
  const native = services.filter(({ provider }) => provider === "nomad");
  const tagCharacters = Math.max(
    ...(["tags", "canaryTags"] as const).map((kind) => JSON.stringify(native.map((service) => service[kind])).length),
  );
  const labelCharacters = ports.reduce((sum, { label }) => sum + label.length, 0);
  const inherited = jobCharacters + JSON.stringify(group.meta).length + 10 * labelCharacters;
  return when(
    [
      tasks.length > TASKS_PER_GROUP_MAX,
      `${subject} may have at most ${TASKS_PER_GROUP_MAX} tasks, but has ${tasks.length}; split the group`,
    ],
    [
      variables > VARIABLES_PER_TASK_MAX,
      `${subject} may give a task at most ${VARIABLES_PER_TASK_MAX} environment variables, but gives ${variables} (1 for each env entry, 2 for each meta key, 3 for each upstream and 10 for each port); pass large data in files`,
    ],
    [
      tasks.length * upstreams.length > TASK_UPSTREAMS_MAX,
      `${subject} has ${tasks.length} tasks and ${upstreams.length} upstreams, but their product may be at most ${TASK_UPSTREAMS_MAX}; split the group`,
    ],
    [
      tasks.length * serviceCharacters > TASK_SERVICE_CHARACTERS_MAX,
      `${subject} has ${tasks.length} tasks and ${serviceCharacters} characters of services as JSON, but their product may be at most ${TASK_SERVICE_CHARACTERS_MAX}; split the group, or remove tags and checks`,
    ],
    [
      serviceCharacters > SERVICE_CHARACTERS_MAX,
      `${subject} may have at most ${SERVICE_CHARACTERS_MAX} characters of services as JSON, but has ${serviceCharacters}; remove tags and checks`,
    ],
    [
      tagCharacters > NATIVE_TAG_CHARACTERS_MAX,
      `${subject} may have at most ${NATIVE_TAG_CHARACTERS_MAX} characters of tags in services with provider = "nomad", but has ${tagCharacters}; remove tags`,
    ],
    [
      tasks.length * inherited > TASK_INHERITED_CHARACTERS_MAX,
      `${subject} has ${tasks.length} tasks that each inherit ${inherited} characters of metadata and port variables, but their product may be at most ${TASK_INHERITED_CHARACTERS_MAX}; pass large data in files`,
    ],
  );
}

function keyCount(map: object | null): number {
  return Object.keys(map ?? {}).length;
}
