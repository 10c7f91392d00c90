import { err, ok, type Result, uuidFrom } from "#core/base";
import { chooseFounders, judgePledge, type Pledge } from "#core/membership";
import type { Configuration } from "#core/raft";
import type { MembershipPorts } from "./ports.ts";
import type { Reports } from "./reports.ts";

/** Brings a new server into a cluster, either as one of its founders or by invitation of its leader. */
export class Founding {
  readonly #ports: MembershipPorts;
  readonly #reports: Reports;
  #lastReason = "";

  constructor(ports: MembershipPorts, reports: Reports) {
    this.#ports = ports;
    this.#reports = reports;
    ports.peers.answer("pledge", (pledge) => this.#acceptPledge(pledge));
    ports.peers.answer("invite", ({ clusterId }) => this.#acceptInvitation(clusterId));
  }

  /** Writes the first entry of the log if this server is a founder and has not done so yet. */
  beginLog(): void {
    const { founders } = this.#ports.file.record;
    if (founders && this.#isAmong(founders)) this.#ports.consensus.bootstrap(founders);
  }

  async advance(): Promise<void> {
    const { file } = this.#ports;
    const { pledge } = file.record;
    await this.#reports.refresh();
    // If this server has given a pledge during the refresh, the reports are too old to judge that pledge.
    if (this.#reports.clusterId !== "" || file.record.pledge !== pledge) return;
    if (pledge) return this.#follow(pledge);
    // Wait until all servers answer, because a silent one may already belong to a cluster.
    if (!this.#reports.isComplete) return;
    const founders = chooseFounders(this.#reports.own, this.#reports.others);
    if (founders.ok) await this.#coordinate(founders.value);
    else this.#explain(founders.failure.message);
  }

  async #coordinate(founders: Configuration): Promise<void> {
    const { options, peers, random } = this.#ports;
    const pledge = { clusterId: uuidFrom(random), coordinator: options.id, founders, backup: this.#reports.backup };
    const others = founders.members.filter(({ id }) => id !== options.id);
    this.#reports.attempt = pledge.clusterId;
    const answers = await Promise.all(others.map(({ address }) => peers.call(address, "pledge", pledge)));
    if (answers.every((answer) => answer.ok) && this.#reports.clusterId === "") this.#found(pledge);
    this.#reports.attempt = "";
  }

  #follow(pledge: Pledge): void {
    const fate = judgePledge(pledge, this.#reports.others);
    if (fate === "founded") this.#found(pledge);
    else if (fate === "abandoned") this.#ports.file.update({ pledge: undefined });
    else
      this.#explain(
        `server ${pledge.coordinator} has begun to found the cluster; if it is lost for good, empty the data_dir of all servers`,
      );
  }

  #acceptPledge(pledge: Pledge): Result<void> {
    const { file } = this.#ports;
    const earlier = file.record.pledge;
    const isBound = earlier !== undefined || this.#reports.clusterId !== "" || this.#reports.attempt !== "";
    if (isBound || !this.#isAmong(pledge.founders)) return err("conflict", "the server is not free to found a cluster");
    if (pledge.backup !== this.#reports.backup) return err("conflict", "the server starts from another state");
    file.update({ pledge });
    return ok(undefined);
  }

  #found({ clusterId, founders }: Pledge): void {
    this.#ports.file.update({ clusterId, founders, pledge: undefined });
    this.#ports.logger.log("info", "the expected servers have founded a cluster", { servers: founders.members.length });
    this.beginLog();
  }

  #acceptInvitation(clusterId: string): Result<void> {
    if (![clusterId, ""].includes(this.#reports.clusterId))
      return err("conflict", "the server belongs to another cluster");
    // The leader would mistake the restored state for the beginning of its own log.
    if (this.#reports.backup !== undefined) return err("conflict", "the server has been restored from a backup");
    this.#ports.file.update({ clusterId, pledge: undefined });
    return ok(undefined);
  }

  #isAmong({ members }: Configuration): boolean {
    return members.some(({ id }) => id === this.#ports.options.id);
  }

  #explain(reason: string): void {
    if (reason !== this.#lastReason) this.#ports.logger.log("info", reason);
    this.#lastReason = reason;
  }
}
