import { type Clock, err, type Logger, ok, type Result, type Timers } from "#core/base";
import { type DeclaredSettings, ignoredSettings, readSettings, type SettingValues } from "#core/drivers";
import type { SupervisorLink } from "#client/supervisor";
import type { Driver, DriverFingerprint, StartResult } from "./driver.ts";
import type { ProtectedPort } from "./protected-ports.ts";

/** The settings of the node that concern the isolation of tasks. */
interface IsolationSettings {
  /** Maps paths of the node to the paths at which tasks see them. If it is empty, tasks see the usual system folders. */
  readonly chrootEnv: Readonly<Record<string, string>>;
  readonly cgroupParent: string;
  readonly clientOptions: Readonly<Record<string, string>>;
  /** Whether the operator has allowed tasks without isolation, by enabling raw_exec. */
  readonly isOptional: boolean;
}

/** The node gives these facts and services to each of its drivers. */
export interface DriverContext {
  readonly nodeId: string;
  readonly nodeName: string;
  /** A folder for this driver alone. The driver creates it when it needs it. */
  readonly stateDirectory: string;
  readonly supervisor: SupervisorLink;
  readonly hostEnv: Readonly<Record<string, string | undefined>>;
  readonly ownUid: number;
  readonly isolation: IsolationSettings;
  readonly protectedPorts?: readonly ProtectedPort[];
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Aborts when the agent stops. The driver must then close its connections and timers, and leave its tasks running. */
  readonly closed: AbortSignal;
}

/** A row in the node's table of drivers. */
export interface DriverPlugin {
  readonly name: string;
  /** Creates the driver from the `config` block in the agent's `plugin "NAME"`. */
  create(config: Readonly<Record<string, unknown>>, context: DriverContext): Result<Driver>;
}

export function driverPlugin<S extends DeclaredSettings>(
  name: string,
  declared: S,
  create: (options: SettingValues<S>, context: DriverContext) => Driver,
): DriverPlugin {
  return {
    name,
    create(config, context) {
      for (const key of ignoredSettings(declared, config))
        context.logger.log("warn", `${key} in plugin "${name}" has no effect in this version`);
      const options = readSettings(name, declared, config);
      if (options.ok) return ok(create(options.value, context));
      return err("invalid", `plugin "${name}" in the agent's configuration: ${options.failure.message}`);
    },
  };
}

/** Reads the `config` block of a task. */
export function readTaskConfig<S extends DeclaredSettings>(
  driver: string,
  declared: S,
  config: Readonly<Record<string, unknown>>,
): Result<SettingValues<S>> {
  const read = readSettings(driver, declared, config);
  return read.ok ? read : err("invalid", `failed to parse config: ${read.failure.message}`);
}

export function startFailed(message: string, recoverable: boolean): StartResult {
  return { ok: false, failure: { message, recoverable } };
}

/**
 * Returns the fingerprint of an unusable driver. `reason` says why the driver cannot work on this machine, and what to
 * install or change.
 */
export function undetected(reason: string): DriverFingerprint {
  return { detected: false, healthy: false, description: reason, attributes: {} };
}

/** Returns the fingerprint of a working driver. The keys of `attributes` get the prefix `driver.NAME.`. */
export function healthy(driver: string, attributes: Readonly<Record<string, string>> = {}): DriverFingerprint {
  const named = Object.entries(attributes).map(([key, value]) => [`driver.${driver}.${key}`, value] as const);
  const all = { [`driver.${driver}`]: "1", ...Object.fromEntries(named) };
  return { detected: true, healthy: true, description: "Healthy", attributes: all };
}
