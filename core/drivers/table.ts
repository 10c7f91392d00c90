import { ownMember } from "#core/base";
import { containerTask } from "./containers.ts";
import { envoyTask, execTask, javaTask, qemuTask } from "./isolated.ts";
import { rawExecTask } from "./raw-exec.ts";
import { type DeclaredSettings, unknownSetting } from "./settings.ts";

export const taskSettings: ReadonlyMap<string, DeclaredSettings> = new Map<string, DeclaredSettings>([
  ["docker", containerTask],
  ["podman", containerTask],
  ["raw_exec", rawExecTask],
  ["exec", execTask],
  ["java", javaTask],
  ["qemu", qemuTask],
  ["envoy", envoyTask],
]);

/** The names of the drivers that are built into Drover. */
export const builtInDrivers: readonly string[] = [...taskSettings.keys()];

export interface SettingRefusal {
  /** The key that is wrong, or undefined if the problem is that a required key is missing. */
  readonly key: string | undefined;
  readonly message: string;
}

/**
 * Returns the errors in the `config` block of a task. Missing keys are reported only if there is no other error,
 * because a misspelt key would otherwise be reported twice.
 */
export function refuseTaskSettings(driver: string, config: Readonly<Record<string, unknown>>): SettingRefusal[] {
  const declared = taskSettings.get(driver);
  if (declared === undefined) return [];
  const refusalsOf = (keys: readonly string[]): SettingRefusal[] =>
    keys.flatMap((key) => {
      const message = refuseSetting(driver, declared, key, ownMember(config, key));
      return message === undefined ? [] : [{ key: Object.hasOwn(config, key) ? key : undefined, message }];
    });
  const wrong = refusalsOf(Object.keys(config));
  return wrong.length > 0 ? wrong : refusalsOf(Object.keys(declared));
}

/** Returns the error message for one key, if any. A value with `${…}` passes, because only the node can resolve it. */
function refuseSetting(driver: string, declared: DeclaredSettings, key: string, value: unknown): string | undefined {
  const read = ownMember(declared, key)?.(value ?? undefined, key);
  if (read === undefined) return unknownSetting(driver, declared, key);
  return read.ok || JSON.stringify(value ?? null).includes("${") ? undefined : read.failure.message;
}
