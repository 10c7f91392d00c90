import type { VolumeRequest } from "#core/model";
import { connectRows } from "./connect-rows.ts";

/** A feature that a job may ask for and that this version lacks. */
export interface Row {
  readonly in: "job" | "group" | "task";
  /** Names the block or argument as a job file spells it. Nested blocks are separated by dots. */
  readonly block: string;
  /** Gives the path of field names from the job, group or task to the value. */
  readonly path: string;
  /**
   * `fails` means that the job cannot work without the feature, so none of its tasks may start. `ignored` means that
   * the job runs and the block has no effect.
   */
  readonly effect: "fails" | "ignored";
  /**
   * Says whether this value asks for the feature. By default, every value does except false, 0 and the empty string.
   */
  readonly isWanted?: (value: never) => boolean;
  /** Limits the row to the tasks of one driver. */
  readonly driver?: string;
  /**
   * Says what this version lacks and what to do instead, where the name of the block does not say it. The text
   * continues a sentence that begins with the version, as in `Drover 0.2.0 does not …`.
   */
  readonly explanation?: string;
}

/** Describes an old setting that Nomad silently ignores. `name` is its successor in the `disconnect` block. */
const replacedBy = (block: string, name: string) =>
  ({
    block,
    effect: "ignored",
    explanation: `ignores this old setting. Set ${name} in a disconnect block instead`,
  }) as const;

/**
 * `service.kind` is refused, because Consul would send mesh traffic to any service that claims to be a gateway or
 * proxy.
 */
const serviceKind = {
  block: "service.kind",
  path: "services.kind",
  effect: "fails",
  explanation: "does not let a service choose its kind. Remove kind, and use a connect block with a gateway or sidecar",
} as const;

export const rows: readonly Row[] = [
  {
    in: "group",
    block: "volume",
    path: "volumes",
    effect: "fails",
    isWanted: ({ type }: VolumeRequest) => type !== "host" && type !== "csi",
    explanation: 'does not know this type of volume. Use type = "host" or "csi"',
  },
  ...connectRows,
  { in: "group", ...serviceKind },
  {
    in: "task",
    block: "artifact",
    path: "artifacts",
    effect: "fails",
    isWanted: ({ getterSource }: { getterSource: string | null }) => getterSource?.startsWith("hg::") === true,
    explanation: "cannot download with Mercurial. Use http, https, git, s3 or gcs",
  },
  {
    in: "task",
    block: "secret",
    path: "secrets",
    effect: "fails",
    isWanted: ({ provider }: { provider: string }) => provider !== "nomad" && provider !== "vault",
    explanation: 'reads secrets only from variables and Vault. Use provider = "nomad" or "vault"',
  },
  {
    in: "task",
    driver: "raw_exec",
    block: "volume_mount",
    path: "volumeMounts",
    effect: "fails",
    explanation: "cannot mount volumes with raw_exec. Remove volume_mount, or use exec, java, docker or podman",
  },
  { in: "task", block: "resources.secrets", path: "resources.secretsMb", effect: "fails" },
  { in: "task", ...serviceKind },

  { in: "group", path: "maxClientDisconnectNs", ...replacedBy("max_client_disconnect", "lost_after") },
  {
    in: "group",
    path: "stopAfterClientDisconnectNs",
    ...replacedBy("stop_after_client_disconnect", "stop_on_client_after"),
  },
  { in: "group", path: "preventRescheduleOnLost", ...replacedBy("prevent_reschedule_on_lost", "replace") },
  { in: "job", block: "all_at_once", path: "allAtOnce", effect: "ignored" },
  { in: "task", block: "volume_mount.selinux_label", path: "volumeMounts.seLinuxLabel", effect: "ignored" },
  {
    in: "task",
    block: "vault.policies",
    path: "vault.policies",
    effect: "ignored",
    explanation: "ignores this old setting. Give the policies to a role in Vault, and set role in the vault block",
  },
  { in: "task", block: "scaling", path: "scalingPolicies", effect: "ignored" },
];
