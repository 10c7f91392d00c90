import type Docker from "dockerode";
import { ok, type Result, type Timers } from "#core/base";
import { Daemon } from "./daemon.ts";
import { Records } from "./records.ts";
import type { Setup } from "./setup.ts";
import { HOLDER_LABEL, OWNER_LABEL, ownerOf } from "./specification.ts";
import { Staging } from "./staging.ts";

const TERMINATE_SECONDS = 5;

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
 * Stops the tasks, or removes all containers, of a driver whose agent is not running. Returns the number of tasks that
 * were running.
 */
export async function endLeftovers(
  stateDirectory: string,
  how: "stop" | "remove",
  timers: Timers,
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
  const stop = (id: string) =>
    daemon.call("stop the container", (api) => api.getContainer(id).stop({ t: TERMINATE_SECONDS }));
  const results = await Promise.all(
    how === "stop" ? tasks.map(({ Id }) => stop(Id)) : listed.value.map(({ Id }) => daemon.remove(Id)),
  );
  return results.find((result) => !result.ok) ?? ok(tasks.length);
}
