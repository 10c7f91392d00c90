/** Recognizes the tasks that the servers add to a group for its `connect` blocks. */
import type { TaskGroup } from "./group.ts";
import type { Service } from "./service.ts";
import type { Task } from "./task.ts";

/** The driver that runs the Envoy that is installed on a node. */
export const ENVOY_DRIVER = "envoy";

export const envoyArguments: readonly string[] = [
  "-c",
  "${NOMAD_SECRETS_DIR}/envoy_bootstrap.json",
  "-l",
  "${meta.connect.log_level}",
  "--concurrency",
  "${meta.connect.proxy_concurrency}",
  "--disable-hot-restart",
];

/** Returns the role of a service in the mesh, as it appears in the `kind` of its task. */
export function connectRoleOf({
  connect,
}: Service): "proxy" | "native" | "ingress" | "terminating" | "mesh" | undefined {
  if (connect?.sidecarService) return "proxy";
  if (connect?.native) return "native";
  if (!connect?.gateway) return undefined;
  if (connect.gateway.ingress) return "ingress";
  return connect.gateway.terminating ? "terminating" : "mesh";
}

/** The sidecar or gateway of a service, and the task that runs its Envoy. */
export interface GroupProxy {
  readonly service: Service;
  readonly task: Task;
}

export function proxiesIn({ services, tasks }: TaskGroup): GroupProxy[] {
  return (services ?? []).flatMap((service) => {
    const role = connectRoleOf(service);
    if (role === undefined || role === "native") return [];
    const task = tasks?.find(({ kind }) => kind === `connect-${role}:${service.name}`);
    return task ? [{ service, task }] : [];
  });
}

const DRAIN_LIMIT_NS = 10e9;

/** The longest time for which a stop waits until the proxies of an allocation have finished their requests. */
export function drainLimitNsOf(group: TaskGroup): number {
  return proxiesIn(group).length > 0 ? DRAIN_LIMIT_NS : 0;
}

/** Returns the key of the node metadata that names the image of a proxy task, unless the job names its own image. */
export function imageMetaOf({ kind, config }: Task): string | undefined {
  const image = kind.startsWith("connect-") ? config?.["image"] : undefined;
  return ["connect.sidecar_image", "connect.gateway_image"].find((key) => image === `\${meta.${key}}`);
}

/**
 * Whether a node may run this docker task with its own Envoy instead. That Envoy may run without isolation, so the job
 * must have no influence on its arguments, variables, user or files.
 */
export function takesAnyEnvoy(task: Task): boolean {
  if (task.driver !== "docker" || imageMetaOf(task) === undefined || task.user !== "") return false;
  const { image: _image, ...config } = task.config ?? {};
  const additions = [task.env, task.templates, task.artifacts, task.secrets, task.vault, task.dispatchPayload];
  const isPlain = additions.every((addition) => Object.keys(addition ?? {}).length === 0);
  return isPlain && JSON.stringify(config) === JSON.stringify({ args: envoyArguments });
}

/** Returns the label of the port that an upstream gets if its group uses the network of the node. */
export function upstreamPortLabel({ name }: Service, index: number): string {
  return `connect-upstream-${name}-${index}`;
}
