import type { RegisteredService } from "#core/model";

/** The tables of a region's state. Their names appear in the API and are the same as in Nomad. */
export const tableNames = [
  "nodes",
  "allocs",
  "jobs",
  "job_versions",
  "job_summaries",
  "job_submissions",
  "evals",
  "deployments",
  "node_pools",
  "namespaces",
  "quota_spec",
  "quota_usage",
  "scheduler_config",
  "autopilot_config",
  "periodic_launch",
  "scaling_event",
  "service_registrations",
  "root_keys",
  "acl_token",
  "acl_token_bootstrap",
  "acl_policy",
  "acl_roles",
  "acl_auth_methods",
  "acl_binding_rules",
  "host_volumes",
  "host_volume_claims",
  "csi_volumes",
  "csi_plugins",
  "variables",
  "admission_policies",
  "shared_rules",
  "rollouts",
  "rollout_removals",
  "timelines",
  "mesh_entries",
  "mesh_authority",
  "mesh_copies",
] as const;

export type TableName = (typeof tableNames)[number];

/** A row that a log entry changed, in any table except that of the allocations. */
export interface RowChange {
  readonly table: Exclude<TableName, "allocs">;
  /** The id of the row, without its namespace. For an instance of a service, this is the name of the service. */
  readonly id: string;
  readonly namespace: string;
  readonly kind: "upsert" | "delete";
  /** The job that an evaluation, a deployment or an instance of a service belongs to. Undefined for other rows. */
  readonly jobId?: string | undefined;
  /** Set only for a service: the slot of the changed allocation, and all its services before and after the change. */
  readonly services?: { readonly slot: number } & Readonly<Record<"before" | "after", readonly RegisteredService[]>>;
  /** Set only for a service: whether `ServiceTable.meshRoleOf` has changed for it. */
  readonly changesMeshRole?: boolean;
}

/**
 * The kind of change to an allocation.
 * - `placed`: it is new, or was moved to another version of its job.
 * - `desired`: the servers changed what it should do.
 * - `client`: its node reported a new state.
 * - `deleted`: it was removed.
 */
export type AllocationEvent = "placed" | "desired" | "client" | "deleted";

/**
 * An allocation that a log entry changed. Its row can be read until the next entry is applied, even if it was deleted.
 */
export interface AllocationChange {
  readonly slot: number;
  readonly event: AllocationEvent;
}

/** Everything that an applied log entry changed. Other parts learn about writes only from change sets. */
export interface ChangeSet {
  readonly index: number;
  /** The name of the command in the log entry. */
  readonly command?: string;
  /** The size of the log entry. */
  readonly entryBytes?: number;
  readonly rows: readonly RowChange[];
  readonly allocations: readonly AllocationChange[];
}
