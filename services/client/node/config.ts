import { ENVOY_IMAGE } from "#core/connect";
import type { ArtifactSettings } from "#client/artifact";
import type { FingerprintConfig } from "#client/fingerprint";
import type { PluginSettings } from "#client/plugin";
import type { TemplateSettings } from "#client/template";
import type { VolumesConfig } from "#client/volume";
import type { NetworkConfig } from "#client/network";

/** The client's part of the agent's configuration, with all defaults. */
export interface ClientConfig {
  readonly name: string;
  readonly region: string;
  readonly datacenter: string;
  readonly nodeClass: string;
  readonly nodePool: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Contains the identity of the node, its allocations, and the files of the supervisor. */
  readonly stateDirectory: string;
  readonly allocDirectory: string;
  readonly network: NetworkConfig;
  readonly fingerprint: Omit<FingerprintConfig, "allocDirectory" | "options">;
  readonly options: Readonly<Record<string, string>>;
  /** The `config` blocks of the agent's `plugin` blocks, by the names of their drivers. */
  readonly plugins: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly externalPlugins?: PluginSettings;
  readonly artifact: ArtifactSettings;
  readonly template: TemplateSettings;
  readonly chrootEnv?: Readonly<Record<string, string>> | undefined;
  readonly cgroupParent?: string | undefined;
  readonly maxKillTimeoutMs: number;
  readonly disableRemoteExec?: boolean | undefined;
  readonly garbage: GarbageConfig;
  readonly volumes: VolumesConfig;
  readonly nodeMaxAllocs: number;
  readonly hostEnv: Readonly<Record<string, string | undefined>>;
  /** The user id of the agent. It is 0 for root, and on systems that have no user ids. */
  readonly ownUid: number;
}

/** The settings `gc_*` in the client block. */
export interface GarbageConfig {
  readonly intervalMs: number;
  readonly parallelDestroys: number;
  readonly diskUsagePercent: number;
  readonly inodeUsagePercent: number;
  readonly maxAllocs: number;
  readonly keepLogsBytes: number;
  readonly keepLogsAgeMs: number;
}

export const defaultGarbage: GarbageConfig = {
  intervalMs: 60_000,
  parallelDestroys: 2,
  diskUsagePercent: 80,
  inodeUsagePercent: 70,
  maxAllocs: 50,
  keepLogsBytes: 0,
  keepLogsAgeMs: 72 * 3_600_000,
};

/** The default metadata of a node about its mesh proxies, as on a Nomad node. */
export const connectMeta: Readonly<Record<string, string>> = {
  "connect.gateway_image": ENVOY_IMAGE,
  "connect.log_level": "info",
  "connect.proxy_concurrency": "1",
  "connect.sidecar_image": ENVOY_IMAGE,
  "connect.transparent_proxy.default_outbound_port": "15001",
  "connect.transparent_proxy.default_uid": "101",
};
