import { existsSync, statfsSync, statSync } from "node:fs";
import { err, ok, type Result } from "#core/base";
import type { CniRequest } from "./cni.ts";
import { runLocked } from "./programs.ts";

const NSFS_MAGIC = 0x6e736673;

type Place = Pick<CniRequest, "allocId" | "folder">;

/** Returns the path of an allocation's namespace. It is where `ip netns exec ALLOCATION` looks for it. */
export function namespacePath(allocId: string): string {
  return `/run/netns/${allocId}`;
}

/** Whether the allocation has a namespace, and whether it is the same one as `origin`. */
export function hasNamespace(allocId: string, origin = namespacePath(allocId)): boolean {
  const path = namespacePath(allocId);
  try {
    return statfsSync(path).type === NSFS_MAGIC && statSync(path).ino === statSync(origin).ino;
  } catch {
    return false;
  }
}

export async function createNamespace({ allocId, folder }: Place): Promise<Result<unknown>> {
  const created = await runLocked(folder, ["ip", "netns", "add", allocId]);
  return created.ok ? runLocked(folder, ["ip", "-netns", allocId, "link", "set", "lo", "up"]) : created;
}

/**
 * Makes the network namespace of a driver available at the allocation's `namespacePath`. Plugins never get the path
 * under /proc, because that would lead to another namespace once the pid has been reused.
 */
export async function adoptNamespace({ allocId, folder }: Place, origin: string): Promise<Result<unknown>> {
  const pid = /^\/proc\/(\d+)\/ns\/net$/.exec(origin)?.[1];
  if (pid !== undefined) return runLocked(folder, ["ip", "netns", "attach", allocId, pid]);
  if (hasNamespace(allocId, origin)) return ok(undefined);
  if (!existsSync(origin) || statfsSync(origin).type !== NSFS_MAGIC)
    return err("io", `the driver has created ${JSON.stringify(origin)}, which is not a network namespace`);
  // `ip` can attach only the namespace of a process, so a shell enters the namespace first.
  return runLocked(folder, ["nsenter", `--net=${origin}`, "sh", "-c", 'ip netns attach "$0" $$', allocId]);
}

export async function removeNamespace({ allocId, folder }: Place): Promise<Result<unknown>> {
  const removed = await runLocked(folder, ["ip", "netns", "delete", allocId]);
  return existsSync(namespacePath(allocId)) ? removed : ok(undefined);
}
