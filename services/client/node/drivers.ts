import { join } from "node:path";
import { ok, ownMember, type Result } from "#core/base";
import { rawExecPlugin, readSettings } from "#core/drivers";
import { NodeDevices } from "#client/device";
import type { Driver, DriverContext, DriverPlugin } from "#client/driver/contract";
import { docker, podman } from "#client/driver/docker";
import { envoy } from "#client/driver/envoy";
import { exec } from "#client/driver/exec";
import { java } from "#client/driver/java";
import { qemu } from "#client/driver/qemu";
import { rawExec } from "#client/driver/raw-exec";
import type { ClientConfig } from "./config.ts";
import { startPlugins } from "./plugins.ts";

const plugins: readonly DriverPlugin[] = [docker, envoy, exec, java, podman, qemu, rawExec];

type Shared = Omit<DriverContext, "nodeName" | "stateDirectory" | "hostEnv" | "ownUid" | "isolation">;

export interface NodeDrivers {
  readonly drivers: ReadonlyMap<string, Driver>;
  readonly devices: NodeDevices;
  /** Waits for the helper programs of drivers and devices, which exit when the agent stops. */
  readonly helpersEnded: () => Promise<unknown>;
}

/** Creates all drivers. A driver that is switched off exists too, because tasks of an earlier agent may still use it. */
export async function createDrivers(config: ClientConfig, shared: Shared): Promise<Result<NodeDrivers>> {
  const { name: nodeName, hostEnv, ownUid } = config;
  const context = {
    ...shared,
    nodeName,
    hostEnv,
    ownUid,
    isolation: isolationOf(config),
    protectedPorts: config.network.protectedPorts,
  };
  const drivers = new Map<string, Driver>();
  for (const plugin of plugins) {
    const driver = plugin.create(ownMember(config.plugins, plugin.name) ?? {}, {
      ...context,
      stateDirectory: join(config.stateDirectory, "drivers", plugin.name),
      logger: shared.logger.child(plugin.name),
    });
    if (!driver.ok) return driver;
    drivers.set(plugin.name, driver.value);
  }
  const external = await startPlugins(config, context);
  if (!external.ok) return external;
  for (const driver of external.value.drivers) drivers.set(driver.name, driver);
  const devices = new NodeDevices(external.value.deviceSources, shared.logger);
  return ok({ drivers, devices, helpersEnded: () => external.value.ended() });
}

function isolationOf(config: ClientConfig): DriverContext["isolation"] {
  const unisolated = readSettings(rawExec.name, rawExecPlugin, ownMember(config.plugins, rawExec.name) ?? {});
  return {
    chrootEnv: config.chrootEnv ?? {},
    cgroupParent: config.cgroupParent || "drover.slice",
    clientOptions: config.options,
    isOptional: unisolated.ok && unisolated.value.enabled,
  };
}
