import { closeSync, ftruncateSync, openSync, readFileSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";
import { adminPlaceOf, type ConnectFrom, proxyDefinition, redirectionOf } from "#core/connect";
import { type GroupProxy, proxiesIn, Task } from "#core/model";
import { empty } from "#core/schema";
import { pinInside } from "#client/confined";
import { interpolate, openTaskSocket, socketPathOf } from "#client/task";
import type { GroupInJob, TaskInJob } from "../contract.ts";
import { scopeOf } from "../launch.ts";
import type { ServedProxy } from "../proxy-contract.ts";
import type { AllocContext, AllocHook, HookResult, TaskContext, TaskHook } from "./contract.ts";
import { ABORTED } from "./hook-runner.ts";
import { outlastNodeTrouble } from "./node-trouble.ts";
import { writeToken } from "./token-file.ts";

const ADS_SOCKET = "xds.sock";
const ADMIN_SOCKET = "envoy_admin.sock";
/** The longest time for which a task waits for the sidecars of its group before its start counts as failed. */
const SIDECAR_WAIT_MS = 120_000;
const HOSTS_MARKER = "# Services of the mesh\n";

/** Redirects the connections of a group to its transparent proxy, before any task can open one. */
export const transparentProxy: AllocHook = {
  name: "transparent-proxy",
  repeats: "every-start",
  isNeeded: ({ group }) =>
    proxiesIn(group).some(({ service }) => service.connect?.sidecarService?.proxy?.transparentProxy),
  async run(context) {
    const wanted = redirectionOf(connectFrom(context));
    const done = wanted && (await context.environment.networks.redirect(context.allocation.id, wanted));
    if (!done || done.ok) return ok({});
    return recoverable(`cannot redirect connections to the transparent proxy: ${done.failure.message}`);
  },
};

/** Serves the configuration of a proxy on a socket in its `secrets` folder, and writes the file with which Envoy starts. */
export const envoyControlPlane: TaskHook = {
  name: "envoy",
  repeats: "every-start",
  isNeeded: (of) => proxyOf(of) !== undefined,
  async run(context) {
    context.proxies.starting(context.task.name);
    const served = await serve(context);
    const file = join(context.taskPlaces.secrets, "envoy_bootstrap.json");
    const written = served.ok ? writeToken(context, file, served.value.bootstrap) : served;
    return written.ok ? ok({}) : recoverable(`cannot configure the proxy: ${written.failure.message}`);
  },
  resume(context) {
    void outlastNodeTrouble(context, "take over the proxy", () => serve(context)).then((served) =>
      served?.ok === false
        ? context.control.restart(`cannot take over the proxy: ${served.failure.message}`)
        : undefined,
    );
  },
};

/** Delays a task until the sidecars of its group work, so that its first call to an upstream does not fail. */
export const awaitSidecars: TaskHook = {
  name: "await-sidecars",
  repeats: "every-start",
  isNeeded: (of) => of.task.lifecycle?.hook !== "poststop" && !proxyOf(of) && sidecarsOf(of).length > 0,
  async run(context) {
    const { proxies, environment, signal } = context;
    const missing = (): string | undefined => sidecarsOf(context).find((task) => !proxies.isServing(task));
    let wake = (): void => undefined;
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = environment.timers.after(SIDECAR_WAIT_MS, wake);
    const listening = proxies.listen(() => missing() ?? wake());
    signal.addEventListener("abort", wake);
    if (missing() !== undefined) await woken;
    signal.removeEventListener("abort", wake);
    timer.cancel();
    listening[Symbol.dispose]();
    const late = missing();
    if (signal.aborted) return ABORTED;
    return late === undefined ? ok({}) : recoverable(proxies.troubleOf(late));
  },
};

function proxyOf({ group, task }: TaskInJob): GroupProxy | undefined {
  return proxiesIn(group).find((proxy) => proxy.task.name === task.name);
}

function sidecarsOf({ group }: GroupInJob): string[] {
  return proxiesIn(group).flatMap(({ task }) => (task.lifecycle?.hook === "prestart" ? [task.name] : []));
}

/**
 * Returns the input from which the proxies of a group are defined. Variables are interpolated in the same scope as for
 * the group's services, so that the configuration of a proxy matches its registration in Consul.
 */
export function connectFrom(context: AllocContext): ConnectFrom {
  const { allocation, group, environment } = context;
  const scope = scopeOf({ ...context, task: empty(Task) }, environment);
  const nodeAddress = environment.node().attributes?.["unique.network.ip-address"] ?? "";
  return { allocation, group, nodeAddress, text: (written) => interpolate(written, scope) };
}

async function serve(context: TaskContext): Promise<Result<ServedProxy>> {
  const { allocation, group, task, environment, taskPlaces, proxies, control } = context;
  const { service } = proxyOf(context) as GroupProxy;
  if (!environment.serveProxy) return err("unavailable", "this client has no service mesh");
  let changed = (): void => undefined;
  const served = await environment.serveProxy({
    allocation,
    group,
    service,
    proxy: proxyDefinition(service, connectFrom(context)),
    adsSocket: socketPathOf(context.scope(), ADS_SOCKET),
    adminSocket: socketPathOf(context.scope(), ADMIN_SOCKET),
    adminBind: adminPlaceOf(group, task),
    // Symbolic links are refused, because a task could use one to point the agent at the Envoy of another allocation.
    pinAdmin: () => pinInside(dirname(taskPlaces.root), join(taskPlaces.secrets, ADMIN_SOCKET)),
    connect: (path) => context.sockets.connect(path),
    changed: () => changed(),
  });
  if (!served.ok) return served;
  const followHosts = hostsFollower(context, served.value);
  changed = () => {
    followHosts();
    proxies.changed(task.name);
  };
  const added = proxies.add(task.name, served.value, context.signal);
  const socket = openTaskSocket(context, ADS_SOCKET, (connection) => served.value.accept(connection));
  if (socket.ok) for (const resource of [added, socket.value]) control.keepOpen(resource);
  else added[Symbol.dispose]();
  return socket.ok ? served : socket;
}

/** Returns a function that lists the services behind a transparent proxy in the group's /etc/hosts. */
function hostsFollower(context: TaskContext, served: ServedProxy): () => void {
  const file = context.added.network?.hostsFile;
  const block = proxyOf(context)?.service.connect?.sidecarService?.proxy?.transparentProxy;
  // The file is left alone until the first snapshot of the mesh arrives. If this agent has taken over a running Envoy,
  // the file still lists that Envoy's services, and they must not be erased.
  let written = served.hosts;
  return () => {
    if (!file || !block || block.noDns || served.hosts === written) return;
    try {
      writeHosts(file, served.hosts);
      written = served.hosts;
    } catch (thrown) {
      context.environment.logger.log("warn", `cannot update ${file}: ${failureOf(thrown).message}`);
    }
  };
}

/** Overwrites the file in place, because running tasks have it mounted and would not see a replacement. */
function writeHosts(file: string, hosts: ReadonlyMap<string, string>): void {
  const before = readFileSync(file, "utf8");
  const lines = [...hosts].map(([name, address]) => `${address} ${name}\n`);
  const text = `${before.split(HOSTS_MARKER)[0]}${HOSTS_MARKER}${lines.join("")}`;
  if (text === before) return;
  const descriptor = openSync(file, "r+");
  try {
    ftruncateSync(descriptor, writeSync(descriptor, text));
  } finally {
    closeSync(descriptor);
  }
}

function recoverable(message: string): HookResult {
  return { ok: false, failure: { message, recoverable: true } };
}
