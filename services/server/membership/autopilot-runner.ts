import { noLeader, ok, type Result } from "#core/base";
import { type Command, isEntryTypeInUse } from "#core/fsm";
import { isReachable } from "#core/gossip";
import {
  Autopilot,
  chooseSuccessor,
  type ClusterHealth,
  type Observation,
  refuseServer,
  type ServerReport,
} from "#core/membership";
import type { AutopilotConfiguration } from "#core/model";
import type { MembershipChange } from "#core/raft";
import type { MembershipPorts } from "./ports.ts";
import type { Reports } from "./reports.ts";

/** The maximum number of empty entries that one round writes for a server with a damaged log. */
const REPAIR_ENTRIES_MAX = 4096;
/** An update with no evaluations, which makes the log longer and changes nothing else. */
const EMPTY_ENTRY: Command = { name: "evaluationUpdate", payload: { evaluations: [] } };

/** Observes the servers while this one leads, and carries out the decisions of autopilot. */
export class AutopilotRunner {
  readonly #ports: MembershipPorts;
  readonly #reports: Reports;
  /** The ids of the servers that have left. They are kept here, because gossip forgets a pruned server at once. */
  readonly #departed = new Set<string>();
  #autopilot = new Autopilot();
  #refused = new Set<string>();

  constructor(ports: MembershipPorts, reports: Reports) {
    this.#ports = ports;
    this.#reports = reports;
    ports.consensus.onLeadership(() => {
      this.#autopilot = new Autopilot();
      this.health();
    });
    ports.pool.onChange(({ state, tags: { id = "" } }) => {
      if (state === "left" && reports.servers().some((server) => server.id === id)) this.#departed.add(id);
      else this.#departed.delete(id);
    });
  }

  get rules(): AutopilotConfiguration {
    return this.#ports.consensus.store.autopilot.row ?? this.#ports.options.autopilot;
  }

  configure(configuration: AutopilotConfiguration, checkIndex: number | null): Promise<Result<unknown>> {
    return this.#ports.consensus.propose({ name: "autopilotConfigure", payload: { configuration, checkIndex } });
  }

  health(): Result<ClusterHealth> {
    const { consensus, clock } = this.#ports;
    if (!consensus.leadership.isEstablished) return noLeader;
    return ok(this.#autopilot.observe(this.#observations(), this.rules, clock.monotonicMs()));
  }

  /** Returns true if it has changed the Raft configuration or the leader. */
  async advance(): Promise<boolean> {
    const health = this.health();
    if (!health.ok) return false;
    const successor = chooseSuccessor(health.value);
    if (successor !== undefined) return this.#handOver(successor);
    this.#repair(health.value);
    const change = this.#autopilot.nextChange(health.value, this.#newcomers(), this.rules);
    return change !== undefined && this.#carryOut(change);
  }

  async #handOver(id: string): Promise<boolean> {
    const { consensus, logger } = this.#ports;
    logger.log("warn", "this server hands over its leadership because its disk is full", { id });
    return (await consensus.transferLeadership(id)).ok;
  }

  async #carryOut(change: MembershipChange): Promise<boolean> {
    const { consensus, file, peers, logger } = this.#ports;
    if (change.type === "add-nonvoter") {
      const { clusterId } = this.#reports;
      file.update({ clusterId });
      if (!(await peers.call(change.address, "invite", { clusterId })).ok) return false;
    }
    const changed = await consensus.changeMembership(change);
    if (changed.ok)
      logger.log("info", "autopilot has changed the Raft configuration", { change: change.type, id: change.server });
    return changed.ok;
  }

  /**
   * Writes empty entries for followers with a damaged log. Raft notices that a follower has lost entries only when it
   * sends new ones, and the follower may vote again only when its log has reached `mustReach`. In an idle region,
   * neither would happen without these entries.
   */
  #repair({ servers }: ClusterHealth): void {
    const { consensus } = this.#ports;
    const mustReach = Math.max(...servers.map(({ report }) => report?.mustReach ?? 0));
    if (mustReach === 0) return;
    const count = Math.min(REPAIR_ENTRIES_MAX, Math.max(1, mustReach - consensus.status().lastIndex));
    for (let written = 0; written < count; written++) void consensus.propose(EMPTY_ENTRY);
  }

  #newcomers(): ServerReport[] {
    const members = new Set(this.#reports.servers().map(({ id }) => id));
    const { store } = this.#ports.consensus;
    const neededTypes = this.#reports.commonEntryTypes().filter((type) => isEntryTypeInUse(type, store));
    const warned = this.#refused;
    this.#refused = new Set();
    return this.#reports.others.filter((report) => {
      if (members.has(report.id) && !this.#reports.isOfOtherCluster(report.address)) return false;
      const reason = refuseServer(report, this.#reports.own, neededTypes);
      if (reason === undefined) return true;
      if (!warned.has(report.id)) this.#ports.logger.log("warn", `server ${report.name} is not added: ${reason}`);
      this.#refused.add(report.id);
      return false;
    });
  }

  #observations(): Observation[] {
    const { configuration, followers, commitIndex, leader } = this.#ports.consensus.status();
    const reports = [this.#reports.own, ...this.#reports.others];
    const { ofCluster } = this.#reports;
    return configuration.members.map(({ id, address, suffrage }) => {
      const follower = followers.find((each) => each.id === id);
      return {
        id,
        address,
        isVoter: suffrage === "voter",
        isLeader: id === leader,
        gossip: this.#gossipStatus(id),
        isReplaced: reports.some((report) => report.address === address && report.id !== id),
        report: ofCluster.find((report) => report.id === id),
        lastContactMs: follower?.lastContactMs ?? 0,
        trailingEntries: commitIndex - (follower?.matchIndex ?? commitIndex),
      };
    });
  }

  #gossipStatus(id: string): Observation["gossip"] {
    if (this.#departed.has(id)) return "left";
    const member = this.#ports.pool.members.find(({ tags }) => tags["id"] === id);
    if (!member) return "none";
    return isReachable(member) ? "alive" : "failed";
  }
}
