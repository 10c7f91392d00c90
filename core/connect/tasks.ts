/** The servers add proxy tasks to a group. This file adapts those tasks to the node that runs them. */
import {
  ENVOY_DRIVER,
  envoyArguments,
  type GroupProxy,
  imageMetaOf,
  type Job,
  type Node,
  proxiesIn,
  takesAnyEnvoy,
  type Task,
  type TaskGroup,
} from "#core/model";
import { proxyBlockOf } from "./definition.ts";
import { hasOwnNetwork } from "./ports.ts";

/** The default value of the node metadata that names the images of proxies. */
export const ENVOY_IMAGE = "docker.io/envoyproxy/envoy:v${NOMAD_envoy_version}";
/** The version of Envoy that Drover is tested with. */
const ENVOY_VERSION = "1.40.0";

/**
 * Chooses the driver for a group's proxies. It prefers the node's own Envoy, which needs no download, unless the
 * operator has chosen an image.
 */
export function chooseEnvoyDriver(group: TaskGroup, { drivers, meta }: Node): string {
  const keys = proxiesIn(group).flatMap(({ task }) => imageMetaOf(task) ?? []);
  const wantsImage = keys.some((key) => meta?.[key] !== ENVOY_IMAGE) && drivers?.["docker"]?.healthy === true;
  return drivers?.[ENVOY_DRIVER]?.healthy && !wantsImage ? ENVOY_DRIVER : "docker";
}

/** Returns the group as the node runs it. `driver` runs the proxies whose job leaves the choice to the node. */
export function withEnvoyDriver(group: TaskGroup, driver: string, node: Node): TaskGroup {
  return mapProxies(group, (proxy) =>
    driver === ENVOY_DRIVER && takesAnyEnvoy(proxy.task) ? asBinary(proxy) : withImage(completed(proxy, group), node),
  );
}

/**
 * Returns a job with the settings that nodes will add to its proxies, so that admission policies see what will run. A
 * proxy that may run as a container or as the node's binary appears as a container, with the user that its job chose.
 */
export function withCompletedProxies(job: Job): Job {
  const complete = (group: TaskGroup): TaskGroup =>
    mapProxies(group, (proxy) => {
      const choosesUser = takesAnyEnvoy(proxy.task) && proxyBlockOf(proxy.service).transparentProxy?.uid;
      return { ...completed(proxy, group), ...(choosesUser && { user: asBinary(proxy).user }) };
    });
  return { ...job, taskGroups: job.taskGroups?.map(complete) ?? null };
}

function mapProxies(group: TaskGroup, adapt: (proxy: GroupProxy) => Task): TaskGroup {
  const adapted = new Map(proxiesIn(group).map((proxy) => [proxy.task, adapt(proxy)]));
  return { ...group, tasks: (group.tasks ?? []).map((task) => adapted.get(task) ?? task) };
}

function asBinary(proxy: GroupProxy): Task {
  return withUser({ ...proxy.task, driver: ENVOY_DRIVER, config: { args: envoyArguments } }, proxy);
}

/** Adds the settings that are the same on every node. */
function completed(proxy: GroupProxy, group: TaskGroup): Task {
  return withUser(isContainer(proxy.task) ? asContainer(proxy.task, group) : proxy.task, proxy);
}

function isContainer({ driver }: Task): boolean {
  return driver === "docker" || driver === "podman";
}

function asContainer(task: Task, group: TaskGroup): Task {
  const config = { ...(!hasOwnNetwork(group) && { network_mode: "host" }), ...task.config };
  return { ...task, config, env: { NOMAD_envoy_version: ENVOY_VERSION, ...task.env } };
}

/**
 * The image is read from the node's metadata here, because its name may itself contain a reference such as
 * `${NOMAD_envoy_version}`, and interpolation is not recursive.
 */
function withImage(task: Task, { meta }: Node): Task {
  const key = isContainer(task) ? imageMetaOf(task) : undefined;
  return key === undefined ? task : { ...task, config: { ...task.config, image: meta?.[key] ?? "" } };
}

/** Makes a transparent proxy run as the user whose connections are not redirected. */
function withUser(task: Task, { service }: GroupProxy): Task {
  const { transparentProxy } = proxyBlockOf(service);
  if (!transparentProxy || task.user !== "") return task;
  const uid = proxyUidOf(transparentProxy.uid);
  // Envoy's image starts as root, and then changes to the user that this variable names.
  return isContainer(task) ? { ...task, env: { ENVOY_UID: uid, ...task.env } } : { ...task, user: `${uid}:65534` };
}

export function proxyUidOf(written: string): string {
  return written || "${meta.connect.transparent_proxy.default_uid}";
}
