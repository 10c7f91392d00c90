import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { cgroupMembers } from "#client/cgroup";
import { processStat } from "#client/process";
import { readNumber } from "./places.ts";
import { explainRunc } from "./runc-errors.ts";

/**
 * A script that starts a container and exits with the status of its task. runc detaches as soon as the container runs,
 * because a waiting runc would use several MiB of memory. The status arrives on descriptor 3 instead, and only three
 * bytes of it are read. If no status arrives, the first process of the container was killed.
 */
const LAUNCHER = `exec 4>&1 5>&2 2>/dev/null
status=$("$@" 3>&1 1>&4 2>&5 4>&- 5>&- | head -c 3)
case $status in ''|*[!0-9]*) exit 137;; esac
exit $status`;

/**
 * The script of the first process in a container. The task itself must not be that process, because the kernel drops
 * the signals for which process 1 has no handler. While the shell waits, it also reaps the orphans of the container.
 */
export const CONTAINER_INIT = 'exec 4>&2 2>/dev/null; (exec "$@" 2>&4 3>&- 4>&-); echo $? >&3';

/** The files of a container. runc keeps its own state here too, so removing the bundle removes all traces. */
export function bundlePlaces(bundle: string): Readonly<Record<"id" | "spec" | "state" | "log" | "initPid", string>> {
  return {
    id: basename(bundle),
    spec: join(bundle, "config.json"),
    state: join(bundle, "state"),
    log: join(bundle, "runc.log"),
    initPid: join(bundle, "init.pid"),
  };
}

/** Writes the bundle of a container, and returns the command that runs it. */
export function prepareContainer(runc: string, bundle: string, spec: object): string[] {
  const places = bundlePlaces(bundle);
  mkdirSync(bundle, { recursive: true, mode: 0o700 });
  writeFileSync(places.spec, JSON.stringify(spec), { mode: 0o600 });
  const general = ["--root", places.state, "--log", places.log, "--log-format", "json"];
  const run = ["run", "--detach", "--preserve-fds", "1", "--bundle", bundle, "--pid-file", places.initPid, places.id];
  return ["/bin/sh", "-c", LAUNCHER, "container", runc, ...general, ...run];
}

export function initPidOf(bundle: string): number | undefined {
  return readNumber(bundlePlaces(bundle).initPid, /^\d+$/);
}

/** Finds the task in a container. It is the oldest child of the first process, whose other children are orphans. */
export function findContainedTask(bundle: string, cgroup: string): number | undefined {
  const initPid = initPidOf(bundle);
  if (initPid === undefined) return undefined;
  const children = cgroupMembers(cgroup)
    .flatMap((pid) => processStat(pid) ?? [])
    .filter(({ parent }) => parent === initPid);
  return children.toSorted((left, right) => left.startTicks - right.startTicks || left.pid - right.pid)[0]?.pid;
}

/** Returns the reason why runc did not start a container. */
export function runcComplaint(bundle: string): string {
  try {
    const lastLine = readFileSync(bundlePlaces(bundle).log, "utf8").trim().split("\n").at(-1) ?? "";
    return explainRunc((JSON.parse(lastLine) as { msg: string }).msg);
  } catch {
    return "runc ended without starting the task; the task's stderr may say why";
  }
}
