/** The servers add proxy tasks to a group. This file adapts those tasks to the node that runs them. */
import {
  ENVOY_DRIVER,
  envoyArguments,
  type GroupProxy,
  imageMetaOf,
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
  const proxies = new Map(proxiesIn(group).map((proxy) => [proxy.task, proxy]));
  const adapted = (proxy: GroupProxy): Task => {
    const { task } = proxy;
    if (driver === ENVOY_DRIVER && takesAnyEnvoy(task))
      return withUser({ ...task, driver, config: { args: envoyArguments } }, proxy);
    return withUser(isContainer(task) ? asContainer(task, group, node) : task, proxy);
  };
  const tasks = (group.tasks ?? []).map((task) => {
    const proxy = proxies.get(task);
    return proxy ? adapted(proxy) : task;
  });
  return { ...group, tasks };
}

function isContainer({ driver }: Task): boolean {
  return driver === "docker" || driver === "podman";
}

function asContainer(task: Task, group: TaskGroup, { meta }: Node): Task {
  const key = imageMetaOf(task);
  // The image is read from the node's metadata here, because its name may itself contain a reference such as
  // `${NOMAD_envoy_version}`, and interpolation is not recursive.
  const image = key === undefined ? {} : { image: meta?.[key] ?? "" };
  const config = { ...(!hasOwnNetwork(group) && { network_mode: "host" }), ...task.config, ...image };
  return { ...task, config, env: { NOMAD_envoy_version: ENVOY_VERSION, ...task.env } };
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
