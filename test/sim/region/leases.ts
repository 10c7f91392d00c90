import type { SchedulingPart } from "#cli/agent";
import { ok, type Result } from "#core/base";
import type { Consensus } from "#server/consensus";
import type { NodeLease } from "#server/nodes";
import { Violation } from "../raft/ledger.ts";
import type { Agent } from "./host.ts";
import type { Surroundings } from "./surroundings.ts";

/**
 * A node may be marked as down this much too early, because a simulated stall can advance the clock after the server
 * has read it.
 */
const TOLERANCE_MS = 50;

/** Checks that a leader marks a node as down only after the heartbeat deadline that it has promised to that node. */
export class LeaseWatch {
  readonly #region: Surroundings;
  readonly #agent: Agent;
  readonly #consensus: Consensus;
  readonly #endsMs = new Map<string, number>();
  #failoverEndMs = 0;

  constructor(region: Surroundings, agent: Agent, consensus: Consensus) {
    this.#region = region;
    this.#agent = agent;
    this.#consensus = consensus;
    consensus.onLeadership(() => {
      this.#endsMs.clear();
      this.#failoverEndMs = this.#awakeMs + region.heartbeats.failover_heartbeat_ttl;
    });
    const propose = consensus.propose.bind(consensus);
    consensus.propose = (command, requestId) => {
      if (command.name === "nodeStatusUpdate" && command.payload.status !== "ready")
        this.#check(command.payload.nodeId);
      return propose(command, requestId);
    };
  }

  follow({ nodes }: SchedulingPart): void {
    const [register, heartbeat] = [nodes.register.bind(nodes), nodes.heartbeat.bind(nodes)];
    nodes.register = async (node, check) => this.#granted(node.id, await register(node, check));
    nodes.heartbeat = async (id, secret, status) => this.#granted(id, await heartbeat(id, secret, status));
    const renew = nodes.renew.bind(nodes);
    nodes.renew = (id, secret) => {
      const heartbeatTtlMs = renew(id, secret);
      if (heartbeatTtlMs !== undefined) this.#granted(id, ok({ heartbeatTtlMs }));
      return heartbeatTtlMs;
    };
  }

  /** The time on the server's clock, minus the long pauses in which the server could not receive heartbeats. */
  get #awakeMs(): number {
    return this.#agent.uptimeMs - this.#agent.longPausesMs;
  }

  #granted(nodeId: string, lease: Result<NodeLease>): Result<NodeLease> {
    if (lease.ok)
      this.#endsMs.set(nodeId, this.#awakeMs + lease.value.heartbeatTtlMs + this.#region.heartbeats.heartbeat_grace);
    return lease;
  }

  #check(nodeId: string): void {
    const node = this.#consensus.store.nodes.get(nodeId);
    if (!node || node.status === "disconnected") return;
    const earlyMs = Math.round((this.#endsMs.get(nodeId) ?? this.#failoverEndMs) - this.#awakeMs);
    if (earlyMs > TOLERANCE_MS)
      throw new Violation("heartbeats", `${this.#agent.host.name} gives up ${node.name} ${earlyMs} ms too early`);
  }
}
