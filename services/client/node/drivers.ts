import { join } from "node:path";
import { ok, ownMember, type Result } from "#core/base";
import { rawExecPlugin, readSettings } from "#core/drivers";
import type { Driver, DriverContext, DriverPlugin } from "#client/driver/contract";
import { docker, podman } from "#client/driver/docker";
import { envoy } from "#client/driver/envoy";
import { exec } from "#client/driver/exec";
import { java } from "#client/driver/java";
import { qemu } from "#client/driver/qemu";
import { rawExec } from "#client/driver/raw-exec";
import type { ClientConfig } from "./config.ts";

const plugins: readonly DriverPlugin[] = [docker, envoy, exec, java, podman, qemu, rawExec];

type Shared = Omit<DriverContext, "nodeName" | "stateDirectory" | "hostEnv" | "ownUid" | "isolation">;

/** Creates all drivers. A driver that is switched off exists too, because tasks of an earlier agent may still use it. */
export function createDrivers(config: ClientConfig, shared: Shared): Result<ReadonlyMap<string, Driver>> {
  const drivers = new Map<string, Driver>();
  for (const plugin of plugins) {
    const driver = plugin.create(ownMember(config.plugins, plugin.name) ?? {}, {
      ...shared,
      nodeName: config.name,
      stateDirectory: join(config.stateDirectory, "drivers", plugin.name),
      hostEnv: config.hostEnv,
      ownUid: config.ownUid,
      isolation: isolationOf(config),
      logger: shared.logger.child(plugin.name),
    });
    if (!driver.ok) return driver;
    drivers.set(plugin.name, driver.value);
  }
  return ok(drivers);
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
