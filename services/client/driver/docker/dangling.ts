import type Docker from "dockerode";
import { err, ok, type Result, type Timers } from "#core/base";
import type { KillRule, KillRuleOf } from "#client/driver/contract";
import { sleep } from "#client/waiting";
import { Daemon } from "./daemon.ts";
import { Records } from "./records.ts";
import type { Setup } from "./setup.ts";
import { HOLDER_LABEL, OWNER_LABEL, ownerOf } from "./specification.ts";
import { Staging } from "./staging.ts";

const EXIT_POLL_MS = 200;
const KILL_MS = 5_000;

function listOwn(daemon: Daemon, owner: string): Promise<Result<Docker.ContainerInfo[]>> {
  const filters = { label: [`${OWNER_LABEL}=${owner}`] };
  return daemon.call("list the containers", (api, abortSignal) =>
    api.listContainers({ all: true, filters, abortSignal }),
  );
}

/** Removes the containers of this node that no task or group needs. Returns false if the daemon did not answer. */
export async function removeDangling(
  daemon: Daemon,
  setup: Setup,
  isNeeded: (holder: string) => boolean,
): Promise<boolean> {
  const { logger, clock } = setup.context;
  const { container: removesEnded, dangling_containers: rules } = setup.options.gc;
  const listed = rules.enabled ? await listOwn(daemon, ownerOf(setup)) : ok([]);
  for (const { Id: id, Labels: labels, State: state, Created: createdSeconds } of listed.ok ? listed.value : []) {
    const isYoung = clock.nowMs() - createdSeconds * 1000 < rules.creation_grace;
    if (isNeeded(labels[HOLDER_LABEL] ?? "") || isYoung || (state === "exited" && !removesEnded)) continue;
    const removed = rules.dry_run ? undefined : await daemon.remove(id);
    const outcome = removed?.ok ? "it was removed" : (removed?.failure.message ?? "dry_run keeps it");
    logger.log("info", `no task needs the container ${id.slice(0, 12)}: ${outcome}`);
  }
  return listed.ok;
}

/**
 * Cleans up after a driver whose agent is not running. Depending on `how`, it stops the tasks or removes all
 * containers. `found` learns the running tasks before any is signalled. Returns their number.
 */
export async function endLeftovers(
  stateDirectory: string,
  how: KillRuleOf | "remove",
  timers: Timers,
  found?: (runIds: ReadonlySet<string>) => Result<unknown>,
): Promise<Result<number>> {
  for (const runId of await Staging.runIds(stateDirectory)) await new Staging(stateDirectory, runId).clear();
  const records = new Records(stateDirectory);
  const [owner = ""] = records.ids("node");
  const endpoint = records.read("node", owner);
  const networks = new Set(records.ids("network"));
  if (endpoint === undefined || records.ids("run").length + networks.size === 0) return ok(0);
  const daemon = new Daemon(endpoint, timers);
  const listed = await listOwn(daemon, owner);
  if (!listed.ok) return listed;
  const tasks = listed.value.filter(
    ({ State, Labels }) => State === "running" && !networks.has(Labels[HOLDER_LABEL] ?? ""),
  );
  const noted = found?.(new Set(tasks.map(({ Labels }) => Labels[HOLDER_LABEL] ?? "")));
  if (noted?.ok === false) return noted;
  const results = await Promise.all(
    how === "remove"
      ? listed.value.map(({ Id }) => daemon.remove(Id))
      : tasks.map(({ Id, Labels }) => stop(daemon, Id, how(Labels[HOLDER_LABEL] ?? ""), timers)),
  );
  return results.find((result) => !result.ok) ?? ok(tasks.length);
}

/**
 * Stops a container by sending it signals. The daemon's `stop` endpoint is not used, because some API versions do not
 * let it choose the signal, and a long `kill_timeout` would exceed the timeout for requests to the daemon.
 */
async function stop(daemon: Daemon, id: string, rule: KillRule, timers: Timers): Promise<Result<unknown>> {
  for (const { signal = "SIGTERM", timeoutMs } of [rule, { signal: "SIGKILL", timeoutMs: KILL_MS }]) {
    await daemon.kill(id, signal);
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += EXIT_POLL_MS) {
      const seen = await daemon.inspect(id);
      if (!seen.ok || !seen.value.State.Running) return seen;
      await sleep(timers, EXIT_POLL_MS);
    }
  }
  return err("timeout", `the container ${id.slice(0, 12)} is still running`);
}
