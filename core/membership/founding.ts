import { err, ok, type Result } from "#core/base";
import { type Configuration, configurationOf } from "#core/raft";
import { findMistakes, type ServerReport } from "./report.ts";

/**
 * A server's durable promise to found this cluster and no other. A cluster is founded only when all its founders have
 * made this promise, so two clusters never share a founder.
 */
export interface Pledge {
  readonly clusterId: string;
  /** The id of the server that collects the promises. */
  readonly coordinator: string;
  readonly founders: Configuration;
  /** The backup from which all founders start. */
  readonly backup?: string | undefined;
}

/** Returns the first configuration if this server should found a cluster now, or else the reason to wait. */
export function chooseFounders(own: ServerReport, others: readonly ServerReport[]): Result<Configuration> {
  const expected = own.bootstrapExpect;
  const member = others.find(({ clusterId }) => clusterId !== "");
  if (expected === 0 || member)
    return own.backup === undefined
      ? err("unavailable", "this server waits until the leader of its region adds it")
      : err("conflict", restoredInVain(member));
  const candidates = [own, ...others].filter((each) => each.bootstrapExpect !== 0);
  const [mistake] = findMistakes(candidates);
  if (mistake) return err("conflict", mistake);
  const differing = candidates.find((each) => each.bootstrapExpect !== expected);
  if (differing)
    return err(
      "conflict",
      `bootstrap_expect is ${expected} here and ${differing.bootstrapExpect} on ${differing.name}; set the same number on all servers`,
    );
  const stranger = candidates.find((each) => each.backup !== own.backup);
  if (stranger)
    return err(
      "conflict",
      `this server and ${stranger.name} do not start from the same backup; stop the server that lacks it, empty its data_dir, and run \`drover operator restore\` there`,
    );
  if (candidates.length < expected)
    return err("unavailable", `this server has found ${candidates.length} of the ${expected} expected servers`);
  if (candidates.some(({ id }) => id < own.id)) return err("unavailable", "another server is founding the cluster");
  return ok(configurationOf(candidates.map(({ id, address }) => ({ id, address, suffrage: "voter" }))));
}

/** No leader adds a restored server, so one that cannot be a founder would wait forever. */
function restoredInVain(member: ServerReport | undefined): string {
  return member
    ? `this server was restored from a backup, but ${member.name} already belongs to a cluster; stop that cluster if it is the old one, or else remove server/raft and server/snapshots from this server's data_dir to join it`
    : "this server was restored from a backup, but founds no cluster because bootstrap_expect is 0; set it to the number of restored servers";
}

/**
 * Returns the outcome of a pledge. If the coordinator does not answer, the pledge stays open, because the coordinator
 * may have founded the cluster. The reports must have been requested after the pledge was made.
 */
export function judgePledge(pledge: Pledge, reports: readonly ServerReport[]): "founded" | "abandoned" | "open" {
  if (reports.some(({ clusterId }) => clusterId === pledge.clusterId)) return "founded";
  const coordinator = reports.find(({ id }) => id === pledge.coordinator);
  return coordinator && coordinator.attempt !== pledge.clusterId ? "abandoned" : "open";
}
