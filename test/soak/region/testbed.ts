import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import { type AgentPlace, Network, type RegionServer, rootComponents, ServerRegion, until } from "#test/support";
import { Skip, type Trial } from "../fault.ts";
import type { Figures } from "../figures.ts";
import { oneOf } from "./choices.ts";
import { LoopDisk } from "./loop-disk.ts";
import { ask } from "./requests.ts";
import { raftFigure } from "./stored-state.ts";
import { Workload } from "./workload.ts";

/**
 * Returns the configuration of the servers. It keeps the log short, so that a server that was away often needs a
 * snapshot to catch up.
 */
const configWith = (raftMultiplier: number): string => `
server {
  raft_multiplier = ${raftMultiplier}
  raft_snapshot_threshold = 40
  raft_trailing_logs = 10
  raft_logstore {
    wal { segment_size_mb = 1 }
  }
}
autopilot {
  server_stabilization_time = "1s"
  last_contact_threshold = "2s"
}`;
const STRIKE_DELAY_MAX_MS = 30;

export interface Layout {
  readonly servers?: number;
  /** Whether each server gets a file system of its own. */
  readonly hasDisks?: boolean;
  /**
   * Scales the timeouts of Raft. The default of 3 lets many regions share few processors without constant elections.
   */
  readonly raftMultiplier?: number;
}

/** Causes a fault, checks the region while it lasts, and ends it. `round` is the round of the trial, counted from 0. */
export type Disturbance = (testbed: Testbed, round: number) => Promise<void>;

/** A region whose servers each have a network namespace, with the means to disturb it. */
export class Testbed {
  readonly region: ServerRegion;
  readonly network: Network;
  readonly load: Workload;
  readonly random: Prng;
  readonly figures: Figures;

  private constructor(region: ServerRegion, network: Network, trial: Trial) {
    this.region = region;
    this.network = network;
    this.load = new Workload(region, trial);
    this.random = trial.random;
    this.figures = trial.figures;
  }

  static async start(
    trial: Trial,
    { servers: count = 3, hasDisks = false, raftMultiplier = 3 }: Layout,
  ): Promise<Testbed> {
    const needed = ["/usr/sbin/nft", "/usr/sbin/ip", ...(hasDisks ? ["/usr/sbin/mkfs.ext4", "/dev/loop-control"] : [])];
    if (!rootComponents(...needed)) throw new Skip(`this trial needs root and ${needed.join(", ")}`);
    const { folder, afterwards } = trial;
    const network = new Network();
    afterwards(() => network.close());
    await network.open();
    const places: AgentPlace[] = [];
    for (let number = 1; number <= count; number++) {
      places.push(await network.addPlace());
      if (!hasDisks) continue;
      const disk = new LoopDisk(join(folder, `server-${number}`));
      await disk.create();
      afterwards(() => disk.unmount());
    }
    const region = await ServerRegion.start({ count, config: configWith(raftMultiplier), folder, places });
    afterwards(() => Promise.all(region.servers.map((server) => server.kill())));
    return new Testbed(region, network, trial);
  }

  /** Counts a fault, and notes its time in `faults.log` for comparison with the logs of the agents. */
  note(figure: string, { name }: RegionServer, detail = ""): void {
    this.figures.count(figure);
    appendFileSync(
      join(this.region.folder, "faults.log"),
      `${new Date().toISOString()} ${figure}: ${name} ${detail}\n`,
    );
  }

  /** Chooses the target of a fault: the leader half of the time, and otherwise a follower. */
  async victim(): Promise<RegionServer> {
    return this.random.below(2) === 0 ? this.region.leader() : oneOf(this.random, await this.region.followers());
  }

  except(...excluded: readonly RegionServer[]): RegionServer[] {
    return this.region.servers.filter((server) => !excluded.includes(server));
  }

  /** Resolves a few milliseconds after a burst of requests has begun. */
  amidRequests(): Promise<void> {
    this.load.burst();
    return sleep(this.random.below(STRIKE_DELAY_MAX_MS));
  }

  async kill(...servers: readonly RegionServer[]): Promise<void> {
    for (const server of servers) {
      checkAlive(server);
      this.note("kills", server);
    }
    await Promise.all(servers.map((server) => server.kill()));
  }

  /** Waits until every server has applied a new write and is a healthy voter. */
  async recovered(): Promise<void> {
    const { servers } = this.region;
    await this.load.write();
    const index = await raftFigure(await this.region.leader(), "applied_index");
    for (const server of servers)
      await until(`${server.name} catches up`, async () => {
        checkAlive(server);
        return (await raftFigure(server, "applied_index")) >= index || sleep(200, false);
      });
    await until("all servers are healthy voters", async () => {
      const { status, text } = await ask(servers[0] as RegionServer, "/v1/operator/autopilot/health");
      const voters = status === 200 ? (JSON.parse(text) as { Voters: string[] }).Voters : [];
      return servers.every(({ id }) => voters.includes(id)) || sleep(200, false);
    });
  }
}

export function checkAlive({ name, isAlive, agent }: RegionServer): void {
  assert.ok(isAlive, `${name} has stopped by itself\n${agent.output.slice(-3000)}`);
  assert.doesNotMatch(agent.output, /\(node:\d+\)/, `Node.js has printed a warning in ${name}`);
}
