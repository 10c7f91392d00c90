import { type Duplex, pipeline } from "node:stream";
import { ok, type Result } from "#core/base";
import { consulClusterOf } from "#core/model";
import { openTaskSocket, socketPathOf } from "#client/task";
import { nativeServiceOf } from "./consul-token.ts";
import type { TaskContext, TaskHook } from "./contract.ts";

const CONSUL_SOCKET = "consul.sock";

/**
 * Gives a Connect-native task, which joins the mesh without a proxy, a socket that is relayed to the Consul agent. The
 * task may be in a network or container from which it cannot reach that agent directly.
 */
export const connectNative: TaskHook = {
  name: "connect-native",
  repeats: "every-start",
  runsAtTakeover: true,
  isNeeded: (of) => nativeServiceOf(of) !== undefined,
  run(context) {
    const opened = openRelay(context);
    if (!opened.ok) return { ok: false, failure: { message: opened.failure.message, recoverable: true } };
    context.control.keepOpen(opened.value);
    if (context.task.env?.["CONSUL_HTTP_ADDR"] !== undefined) return ok({});
    return ok({ env: { CONSUL_HTTP_ADDR: `unix://${socketPathOf(context.scope(), CONSUL_SOCKET)}` } });
  },
};

function openRelay(context: TaskContext): Result<Disposable> {
  const cluster = context.environment.consul.cluster(
    consulClusterOf(context.group, undefined, nativeServiceOf(context)),
  );
  if (!cluster.ok) return cluster;
  const relay = (socket: Duplex): void => {
    const consul = cluster.value.api?.connect();
    if (consul) pipeline(socket, consul, socket, () => undefined);
    else socket.destroy();
  };
  return openTaskSocket(context, CONSUL_SOCKET, relay);
}
