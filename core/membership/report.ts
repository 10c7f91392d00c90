/** Contains what a server says about itself on an authenticated connection. Unlike gossip, it can be trusted. */
export interface ServerReport {
  readonly id: string;
  readonly name: string;
  /** The address of the RPC port. */
  readonly address: string;
  /** The id of the server's cluster. It is empty until the server belongs to one. */
  readonly clusterId: string;
  /** The id of the cluster that the server is trying to found right now, or an empty string. */
  readonly attempt: string;
  /** Identifies the backup that the server has been restored from, as long as the server belongs to no cluster. */
  readonly backup?: string | undefined;
  readonly bootstrapExpect: number;
  readonly isNonVoter: boolean;
  readonly hasAccessControl: boolean;
  readonly isLeaving: boolean;
  /** Whether the server's disk is full. A leader with a full disk refuses the writes of users. */
  readonly isDiskFull: boolean;
  /** The time on the server's wall clock. Older versions do not send it. */
  readonly nowMs?: number | undefined;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** If this is above 0, the log is damaged, and the server does not vote until its log reaches this index. */
  readonly mustReach: number;
  /** The numbers of the types of log entries that the server can apply. */
  readonly entryTypes: readonly number[];
  /** The entry types that each member of the server's cluster knew when it last answered, by member id. */
  readonly entryTypesOfMembers: Readonly<Record<string, readonly number[]>>;
}

/**
 * Returns the reason why the server that sent `report` may not join a cluster, or undefined if it may. The second
 * argument is the report of a member, and `entryTypes` are the types that the cluster's log may contain.
 */
export function refuseServer(
  report: ServerReport,
  { clusterId, hasAccessControl }: ServerReport,
  entryTypes: readonly number[],
): string | undefined {
  if (report.clusterId !== "" && report.clusterId !== clusterId)
    return "it belongs to another cluster; to add it, empty its data_dir and start it without bootstrap_expect = 1";
  if (report.backup !== undefined)
    return "it was restored from a backup, but the region already has a cluster; to add it, remove server/raft and server/snapshots from its data_dir";
  if (entryTypes.some((type) => !report.entryTypes.includes(type)))
    return "it runs an older version that cannot apply the entries in the log of the region; upgrade it";
  if (hasAccessControl && !report.hasAccessControl)
    return "it would give the state to callers without a token; set acl.enabled on it";
  return undefined;
}

/** Describes the mistakes that show only when the reports of several servers are compared. */
export function findMistakes(reports: readonly ServerReport[]): string[] {
  const isProtected = reports.some(({ hasAccessControl }) => hasAccessControl);
  return reports.flatMap(({ id, name, address, hasAccessControl }) => {
    const twin = reports.find((other) => other.id === id && other.address > address);
    if (twin)
      return `the servers at ${address} and ${twin.address} have the same id; stop the copy and empty its data_dir`;
    if (isProtected && !hasAccessControl)
      return `server ${name} checks no tokens, but others do; set acl.enabled on all servers`;
    return [];
  });
}
