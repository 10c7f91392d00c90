import { platform } from "node:os";
import { err, ok, type Result } from "#core/base";
import { canCreateCgroups, hierarchies } from "#client/cgroup";
import { findTool } from "#client/supervisor";
import { hasCapability } from "#client/process";

export const SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const CONTROLLERS = ["cpu", "cpuset", "memory", "pids"];

/** Returns the path of runc if this machine can isolate tasks, and otherwise says what it lacks. It starts no process. */
export function findRuntime(ownUid: number): Result<string> {
  if (platform() !== "linux") return err("unavailable", "isolating tasks needs Linux");
  if (ownUid !== 0) return err("denied", "isolating tasks needs root; start the agent as root");
  const missing = CONTROLLERS.filter((name) => !hierarchies().controllers.includes(name)).join(", ");
  if (missing !== "")
    return err(
      "unavailable",
      `/sys/fs/cgroup lacks the controllers ${missing}; mount them, or enable them in the kernel`,
    );
  if (!canCreateCgroups() || !hasCapability("SYS_ADMIN"))
    return err(
      "denied",
      "the agent may not create control groups or namespaces; in a container, it must be privileged",
    );
  const runc = findTool("runc") ?? findTool("runc", SYSTEM_PATH);
  return runc === undefined ? err("not_found", "runc was not found; install the package runc") : ok(runc);
}
