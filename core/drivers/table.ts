import { ownMember } from "#core/base";
import { containerTask } from "./containers.ts";
import { execTask, javaTask, qemuTask } from "./isolated.ts";
import { rawExecTask } from "./raw-exec.ts";
import { type DeclaredSettings, unknownSetting } from "./settings.ts";

const taskSettings = new Map<string, DeclaredSettings>([
  ["docker", containerTask],
  ["podman", containerTask],
  ["raw_exec", rawExecTask],
  ["exec", execTask],
  ["java", javaTask],
  ["qemu", qemuTask],
]);

/** These drivers are part of this version. */
export const builtInDrivers: readonly string[] = [...taskSettings.keys()];

/**
 * Says why the `config` block of a task must not have this setting, or returns undefined if it may. A value with `${…}`
 * passes, because only the node can know what it will be.
 */
export function refuseTaskSetting(driver: string, key: string, value: unknown): string | undefined {
  const declared = taskSettings.get(driver);
  if (declared === undefined) return undefined;
  const read = ownMember(declared, key)?.(value ?? undefined, key);
  if (read === undefined) return unknownSetting(driver, declared, key);
  return read.ok || JSON.stringify(value ?? null).includes("${") ? undefined : read.failure.message;
}
