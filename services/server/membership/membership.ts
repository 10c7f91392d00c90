import { err, ok, type Result, type TimerHandle } from "#core/base";
import type { Member } from "#core/gossip";
import { clockOriginMs, findMistakes } from "#core/membership";
import type { Configuration } from "#core/raft";
import { AutopilotRunner } from "./autopilot-runner.ts";
import { Founding } from "./founding.ts";
import type { GossipPool } from "./gossip-pool.ts";
import { type Joined, Joining } from "./joining.ts";
import type { MembershipPorts } from "./ports.ts";
import { RegionKeys } from "./region-keys.ts";
import { Reports } from "./reports.ts";
import type { Wan } from "./wan.ts";

const ROUND_MS = 1000;
/** The shorter interval between rounds that applies while the cluster forms or changes. */
const QUICK_ROUND_MS = 150;
const LEAVE_MS = 4000;
const HANDOVER_MS = 1000;
const POLL_MS = 50;

/** The servers of the region, as this server sees and changes them. */
export class Membership {
  readonly autopilot: AutopilotRunner;
  readonly keys: RegionKeys;
  readonly pool: GossipPool;
  readonly wan: Wan | undefined;
  readonly #ports: MembershipPorts;
  readonly #reports: Reports;
  readonly #founding: Founding;
  readonly #joining: Joining;
  #timer: TimerHandle | undefined;
  #mistakes: readonly string[] = [];
  #leaderClockOriginMs: number | undefined;
  #isClosed = false;

  constructor(ports: MembershipPorts) {
    this.#ports = ports;
    this.pool = ports.pool;
    this.wan = ports.wan;
    this.#reports = new Reports(ports);
    this.#founding = new Founding(ports, this.#reports);
    this.#joining = new Joining(ports);
    this.autopilot = new AutopilotRunner(ports, this.#reports);
    this.keys = new RegionKeys(ports, this.#reports);
    ports.peers.answer("servers", () => ok(this.servers()));
    ports.peers.answer("force-leave", ({ name, prunes }) => ok(this.#markAsLeft(name, prunes)));
  }

  get clusterId(): string {
    return this.#reports.clusterId;
  }

  /** The servers of all regions. This region's servers come from the region's pool, which notices failures sooner. */
  get allMembers(): Member[] {
    return [...this.pool.members, ...(this.wan?.members ?? [])];
  }

  get leaderId(): string | undefined {
    return this.#ports.consensus.leadership.leader;
  }

  /** The origin of the latest leader's clock. It is unknown until this server has compared clocks with a leader. */
  get leaderClockOriginMs(): number | undefined {
    return this.#leaderClockOriginMs;
  }

  /** Call this after consensus has started. It does nothing on a server that is configured to be the only one. */
  async start(): Promise<Result<void>> {
    const { options, consensus, logger } = this.#ports;
    if (!options.acceptsPeers) return ok(undefined);
    consensus.allowEntryTypes(this.#reports.commonEntryTypes());
    consensus.onLeadership(({ leader, isLeader, isEstablished }) => {
      // Compute the allowed entry types now. A new server may become the leader before any of its rounds has computed
      // them from the list of members.
      if (isLeader) consensus.allowEntryTypes(this.#reports.commonEntryTypes());
      else this.#noteLeaderClock();
      if (leader && !isEstablished) logger.log("info", "the region has a leader", { address: this.addressOf(leader) });
    });
    this.#founding.beginLog();
    const bound = await this.pool.listen(options.bind.host, options.bind.port);
    if (bound.ok) await this.wan?.start(options.bind);
    const joined = bound.ok ? await this.#joining.start() : bound;
    if (joined.ok) void this.#repeatRounds();
    return joined;
  }

  /** Returns the Raft configuration with the RPC addresses that the servers have now. */
  servers(): Configuration["members"] {
    return this.#reports.servers();
  }

  addressOf(id: string): string | undefined {
    return this.#ports.peers.addressOf(id) ?? this.servers().find((server) => server.id === id)?.address;
  }

  leaderAddress(): string | undefined {
    return this.leaderId === undefined ? undefined : this.addressOf(this.leaderId);
  }

  memberOf(id: string): Member | undefined {
    return this.pool.members.find(({ tags }) => tags["id"] === id);
  }

  join(addresses: readonly string[]): Promise<Joined> {
    return this.#joining.join(addresses);
  }

  /** Declares that a server has left. If that server is still running, it refutes the claim through gossip. */
  async forceLeave(name: string, prunes: boolean): Promise<void> {
    this.#markAsLeft(name, prunes);
    const tell = ({ address, region }: { address: string; region?: string }): Promise<unknown> =>
      this.#ports.peers.call(address, "force-leave", { name, prunes }, region);
    const distant = this.wan?.servers.filter(({ isReachable }) => isReachable) ?? [];
    await Promise.all([...this.#reports.others, ...distant].map(tell));
  }

  async removePeer(id: string): Promise<Result<unknown>> {
    const remaining = this.servers().filter((server) => server.id !== id && server.suffrage === "voter");
    const answering = new Set(this.#reports.ofCluster.map((report) => report.id));
    if (remaining.filter((server) => answering.has(server.id)).length * 2 <= remaining.length)
      return err("conflict", `without server ${id}, the region would have no quorum`, {
        hint: "remove the failed servers first, or add another server",
      });
    return this.#ports.consensus.changeMembership({ type: "remove", server: id });
  }

  /**
   * Hands over the leadership, and waits briefly for the new leader. Without `to`, Raft chooses the server with the
   * most complete log.
   */
  async transferLeadership(to?: string): Promise<Result<unknown>> {
    const transferred = await this.#ports.consensus.transferLeadership(to);
    if (transferred.ok) await this.#waitFor(() => this.leaderId !== undefined, HANDOVER_MS);
    return transferred;
  }

  /** Prepares for this process to exit. A server that leaves for good also gives up its place in the quorum. */
  async leave(isForGood: boolean): Promise<void> {
    const { consensus, options, file, logger } = this.#ports;
    if (this.servers().length < 2) return;
    if (consensus.leadership.isLeader) await this.transferLeadership();
    if (!isForGood) return;
    this.#reports.isLeaving = true;
    this.#joining.stop();
    this.pool.leave();
    this.wan?.leave();
    if (!(await this.#waitFor(() => this.#isRemoved(), LEAVE_MS)))
      logger.log("warn", "the leader has not removed this server yet; check `drover operator raft list-peers`");
    if (!options.rejoinsAfterLeave) file.remember({ gossipAddresses: [], wanMembers: [] });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#joining.stop();
    this.pool.close();
    this.wan?.close();
    this.#ports.peers.close();
  }

  #markAsLeft(name: string, prunes: boolean): void {
    this.pool.forceLeave(name, prunes);
    this.wan?.pool.forceLeave(name, prunes);
  }

  /**
   * Asks the other servers whether this one has been removed. Its own log may never show that, because the leader stops
   * replicating to a removed server.
   */
  async #isRemoved(): Promise<boolean> {
    const { peers, options } = this.#ports;
    const answers = await Promise.all(this.#reports.others.map(({ address }) => peers.call(address, "servers", {})));
    return answers.some((answer) => answer.ok && answer.value.every(({ id }) => id !== options.id));
  }

  async #waitFor(isDone: () => boolean | Promise<boolean>, limitMs: number): Promise<boolean> {
    const { clock, timers } = this.#ports;
    const endMs = clock.monotonicMs() + limitMs;
    do {
      await new Promise<void>((resolve) => void timers.after(POLL_MS, resolve));
      if (await isDone()) return true;
    } while (clock.monotonicMs() < endMs);
    return false;
  }

  async #repeatRounds(): Promise<void> {
    const isChanging = await this.#round();
    if (this.#isClosed) return;
    this.#joining.remember();
    this.wan?.remember();
    this.#reports.rememberEntryTypes();
    // The jitter keeps servers that try to found a cluster at the same moment from colliding again and again.
    const delayMs = (isChanging ? QUICK_ROUND_MS : ROUND_MS) * (0.5 + this.#ports.random.fraction());
    this.#timer = this.#ports.timers.after(delayMs, () => void this.#repeatRounds());
  }

  /** Runs one round of founding or of autopilot. Returns true while the cluster is forming or changing. */
  async #round(): Promise<boolean> {
    if (this.clusterId === "") {
      await this.#founding.advance();
      return true;
    }
    await this.#reports.refresh();
    if (this.#isClosed) return false;
    this.#ports.consensus.allowEntryTypes(this.#reports.commonEntryTypes());
    this.#noteLeaderClock();
    this.#warnOfMistakes();
    return this.autopilot.advance();
  }

  #noteLeaderClock(): void {
    const { consensus, clock } = this.#ports;
    const { leader = "", isEstablished } = consensus.leadership;
    const originMs = isEstablished ? clockOriginMs(clock) : this.#reports.clocks.originMsOf(leader);
    this.#leaderClockOriginMs = originMs ?? this.#leaderClockOriginMs;
  }

  #warnOfMistakes(): void {
    const { options, logger } = this.#ports;
    const { own, others, clocks } = this.#reports;
    const mistakes = findMistakes([own, ...others.filter(({ address }) => !this.#reports.isOfOtherCluster(address))]);
    mistakes.push(...clocks.findMistakes(this.#reports.ofCluster));
    if (options.foundsAlone && this.servers().length > 1)
      mistakes.push(
        "this server would found a second cluster if it lost its data_dir; set bootstrap_expect = 0 and retry_join",
      );
    for (const mistake of mistakes) if (!this.#mistakes.includes(mistake)) logger.log("warn", mistake);
    this.#mistakes = mistakes;
  }
}
