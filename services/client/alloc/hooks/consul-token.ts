import { join } from "node:path";
import { ok, type Result, type Secret } from "#core/base";
import { consulClusterOf, type Service } from "#core/model";
import { events } from "#core/runner";
import type { ConsulCluster } from "#client/consul";
import type { TaskInJob } from "../contract.ts";
import { connectFrom } from "./connect.ts";
import type { Additions, HookResult, TaskContext, TaskHook } from "./contract.ts";
import { ABORTED } from "./hook-runner.ts";
import { writeToken } from "./token-file.ts";

/**
 * Gives a task a Consul token. A task with a `consul` block gets the token of its own identity, and the task of a
 * Connect-native service gets the token of that service. A task never gets the token of the agent.
 */
export const consulToken: TaskHook = {
  name: "consul-token",
  repeats: "every-start",
  isNeeded: (of) => (of.task.consul ?? of.group.consul) !== null || nativeServiceOf(of) !== undefined,
  run(context) {
    const cluster = clusterOf(context);
    if (!cluster.ok) return cluster;
    return new Promise<HookResult>((resolve) => {
      const abort = (): void => resolve(ABORTED);
      context.signal.addEventListener("abort", abort);
      followToken(context, cluster.value, (result) => {
        context.signal.removeEventListener("abort", abort);
        resolve(result);
      });
    });
  },
  resume(context) {
    const cluster = clusterOf(context);
    if (cluster.ok) followToken(context, cluster.value, () => undefined);
  },
  recall(context) {
    const cluster = clusterOf(context);
    const secret = cluster.ok ? cluster.value.logins.request(workloadOf(context)).login?.secret : undefined;
    return secret ? variablesFor(secret.reveal("task")) : {};
  },
};

export function nativeServiceOf({ group, task }: TaskInJob): Service | undefined {
  return group.services?.find(({ connect, name }) => connect?.native && task.kind === `connect-native:${name}`);
}

function clusterOf(context: TaskContext): Result<ConsulCluster> {
  const service = nativeServiceOf(context);
  return context.environment.consul.cluster(
    consulClusterOf(context.group, service ? undefined : context.task, service),
  );
}

function workloadOf(context: TaskContext) {
  const native = nativeServiceOf(context);
  const owner = native
    ? { task: "", service: connectFrom(context).text(native.name) }
    : { task: context.task.name, service: "" };
  return { allocId: context.allocation.id, ...owner };
}

/** Writes the token into the task's folder after every login. */
function followToken(context: TaskContext, cluster: ConsulCluster, written: (result: HookResult) => void): void {
  const workload = workloadOf(context);
  let accessorId: string | undefined;
  let isAnnounced = false;
  const look = (): void => {
    if (context.signal.aborted) return;
    const { login, failure = cluster.trouble } = cluster.logins.request(workload);
    const isWaiting = !login && failure !== undefined;
    if (isWaiting && !isAnnounced) context.emit(events.hookMessage(`Waiting for a Consul token: ${failure.message}`));
    isAnnounced = isWaiting;
    if (!login || login.accessorId === accessorId) return;
    const result = login.secret ? provideToken(context, login.secret) : ok({});
    if (result.ok) accessorId = login.accessorId;
    written(result);
  };
  context.control.keepOpen(cluster.logins.listen(look));
  look();
}

function provideToken(context: TaskContext, secret: Secret): Result<Additions> {
  const token = secret.reveal("task");
  const written = writeToken(context, join(context.taskPlaces.secrets, "consul_token"), token);
  return written.ok ? ok(variablesFor(token)) : written;
}

function variablesFor(token: string): Additions {
  return { env: { CONSUL_TOKEN: token, CONSUL_HTTP_TOKEN: token } };
}
