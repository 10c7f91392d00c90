import { type Logger, Prng, Secret } from "#core/base";
import type { Node } from "#core/model";
import type { AllocEnvironment } from "#client/alloc";
import type { Driver } from "#client/driver/contract";
import { defaultArtifactSettings, Downloader } from "#client/artifact";
import { Prober } from "#client/checks";
import { NodeDevices } from "#client/device";
import { NodeVolumes } from "#client/volume";
import { Disks } from "#client/migration";
import { defaultNetwork, Networks } from "#client/network";
import { Outages } from "#client/outages";
import { AgentConsul } from "#client/consul";
import type { ManualTime } from "./manual-time.ts";

interface Surroundings {
  readonly folder: string;
  readonly driver: Partial<Driver>;
  readonly time: ManualTime;
  readonly boot: string;
  readonly node: Node;
  readonly logger: Logger;
}

/** Returns the surroundings of an allocation whose driver and clock the test controls. */
export function allocEnvironment({ folder, driver, time, boot, node, logger }: Surroundings): AllocEnvironment {
  return {
    clock: time,
    sinceBoot: () => ({ boot, uptimeMs: time.monotonicMs() }),
    timers: time,
    random: new Prng(1),
    logger,
    drivers: new Map([["raw_exec", { capabilities: { filesystem: "none", canMount: false }, ...driver } as Driver]]),
    signIdentity: () => Promise.reject(new Error("these tasks have no identities")),
    serveTask: () => undefined,
    consul: new AgentConsul("test", [], {
      clock: time,
      timers: time,
      random: new Prng(1),
      logger,
      outages: new Outages(time, logger),
    }),
    devices: new NodeDevices([], logger),
    usableDrivers: new Set(["raw_exec"]),
    outages: new Outages(time, logger),
    wantedCheck: { isDue: false, run: () => Promise.resolve() },
    turn: () => Promise.resolve(),
    prober: new Prober(time),
    volumes: new NodeVolumes({
      config: { configured: [], volumesDirectory: folder, pluginDirectory: folder, isCollectedWithNode: false },
      stateDirectory: folder,
      hostEnv: {},
      identity: { id: "", secretId: new Secret("") },
      readApi: () => Promise.reject(new Error("these tasks have no CSI volumes")),
      clock: time,
      random: new Prng(1),
      timers: time,
      logger,
    }),
    disks: new Disks({ clock: time, timers: time, signal: AbortSignal.abort(), async *ask() {} }),
    networks: new Networks({
      config: defaultNetwork,
      stateDirectory: folder,
      drivers: new Map(),
      timers: time,
      logger,
    }),
    allocDirectory: folder,
    stateDirectory: folder,
    region: "global",
    downloader: new Downloader(defaultArtifactSettings, time),
    templates: () => Promise.reject(new Error("the job has no templates")),
    maxKillTimeoutNs: () => 30e9,
    hostEnv: {},
    node: () => node,
  };
}
