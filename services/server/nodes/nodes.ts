import { err, ok, type Result } from "#core/base";
import { type AllocationReport, type Evaluation, isSilent, mustReport, type Node, type NodeEvent } from "#core/model";
import type { PushedChanges } from "#core/rpc";
import { computedClassOf } from "#core/scheduler";
import type { ChangeSet } from "#core/store";
import { type NodeChange, proposeWith } from "#server/leader";
import { admitNode, admitNodeSize } from "./admission.ts";
import { credibleReports } from "./credible-reports.ts";
import { withPlacedCsiPlugins } from "./csi-plugins.ts";
import { hasChangedForScheduling, isDifferent } from "./facts.ts";
import { Pushes, type PushesPorts } from "./pushes.ts";
import { Reports, type ReportsPorts } from "./reports.ts";
import { WaitingNodes } from "./waiting-nodes.ts";

export interface NodesPorts extends ReportsPorts, PushesPorts {
  /** Records a heartbeat from a node. Returns the time in milliseconds that it has until the next one. */
  readonly heard: (nodeId: string) => number;
  /** Creates evaluations for the jobs that a change to the node may affect. */
  readonly nodeEvaluations: (nodeId: string, change?: NodeChange) => Evaluation[];
  /**
   * Succeeds when this server leads and its state contains everything that has been committed. An older state
   * must not be sent to nodes, because they would stop the tasks that are missing in it.
   */
  readonly current: () => Promise<Result<unknown>>;
  /**
   * Whether this server believes that it leads. That is enough for heartbeats and reports, because their answers contain
   * no state, and a former leader cannot write. Asking a majority for each of them would take four more messages.
   */
  readonly isLeading?: () => boolean;
}

/**
 * The answer to a heartbeat or a registration. It gives the time that the node has until its next heartbeat. `known` is
 * set only after a registration, and says whether the region already knew the node.
 */
export interface NodeLease {
  readonly heartbeatTtlMs: number;
  readonly known?: boolean;
  /** The lease is valid, but the registration has not been stored yet. The node must repeat it. */
  readonly isPending?: boolean;
}

interface RegisterOptions {
  /** Called when the state is current. */
  readonly checkIntroduction?: () => Result<void>;
  /** Whether the node understands a lease with `isPending`. */
  readonly acceptsPending?: boolean;
}

const reportFirst = err("conflict", "the node has missed a heartbeat, and must report its allocations again", {
  hint: "the client does that by itself; if it happens often, check the network or raise server.heartbeat_grace",
});

/** Handles the requests of nodes, and tells them about their allocations. */
export class Nodes {
  readonly #ports: NodesPorts;
  readonly #reports: Reports;
  readonly #pushes: Pushes;
  readonly #waiting: WaitingNodes;

  constructor(ports: NodesPorts) {
    this.#ports = ports;
    this.#reports = new Reports(ports);
    this.#pushes = new Pushes(ports);
    this.#waiting = new WaitingNodes(ports);
  }

  /** Registers a node, or updates what is known about it. */
  async register(node: Node, { checkIntroduction, acceptsPending }: RegisterOptions = {}): Promise<Result<NodeLease>> {
    const admitted = admitNode(node);
    if (!admitted.ok) return admitted;
    const current = await this.#ports.current();
    if (!current.ok) return current;
    const store = this.#ports.store();
    const known = store.nodes.get(node.id);
    if (known && secretOf(known) !== secretOf(node)) {
      return err("denied", "node secret ID does not match", {
        hint: "another client registered this node id; give each client its own state directory",
      });
    }
    const introduced = checkIntroduction?.();
    if (introduced?.ok === false) return introduced;
    const pendingLease = () => (acceptsPending ? this.#pendingLease(node) : undefined);
    // The stored node is about to change, so a comparison with it would mean nothing.
    const early = this.#waiting.hasAbandonedWrite(node.id) ? pendingLease() : undefined;
    if (early) return early;
    const status = known?.status === "ready" ? "ready" : "initializing";
    const next: Node = { ...withPlacedCsiPlugins(store, node), computedClass: computedClassOf(node), status };
    const lease = () => ok({ heartbeatTtlMs: this.#ports.heard(node.id), known: known !== undefined });
    if (known && !isDifferent(known, next)) return lease();
    const sized = admitNodeSize(next);
    if (!sized.ok) return sized;
    const evaluations = known && hasChangedForScheduling(known, next) ? this.#ports.nodeEvaluations(node.id) : [];
    const writing = proposeWith(this.#ports.propose, evaluations, (together) => ({
      name: "nodeRegister",
      payload: { node: next, evaluations: together },
    }));
    const written = await this.#waiting.during(node.id, writing, () => pendingLease() !== undefined);
    if (written.ok) return lease();
    return (written.failure.code === "too_many" ? pendingLease() : undefined) ?? written;
  }

  /**
   * Answers the registration of a ready node as a heartbeat. A node sends no heartbeats while it registers, so a log that
   * stalls or refuses writes would otherwise make it stop its tasks that have `stop_on_client_after`.
   */
  #pendingLease(node: Node): Result<NodeLease> | undefined {
    const heartbeatTtlMs = this.renew(node.id, secretOf(node));
    return heartbeatTtlMs === undefined ? undefined : ok({ heartbeatTtlMs, known: true, isPending: true });
  }

  /**
   * Records a heartbeat. A node that missed heartbeats becomes ready only after it has reported its allocations.
   * Otherwise, work that it has finished in the meantime would be done again.
   */
  async heartbeat(nodeId: string, secretId: string, status: string): Promise<Result<NodeLease>> {
    const node = this.#recognize(nodeId, secretId) ?? (await this.identify(nodeId, secretId));
    if (!node.ok) return node;
    if (node.value.status !== "ready" && status === "ready") {
      // The node cannot know that its heartbeat was late. This failure makes it register and report again.
      if (mustReport(node.value)) return reportFirst;
      const written = await this.#waiting.during(nodeId, this.#becomeReady(node.value));
      if (!written.ok) return written;
    }
    return ok({ heartbeatTtlMs: this.#ports.heard(nodeId) });
  }

  /** Records the heartbeat of a ready node, and returns its time until the next one. Other nodes need `heartbeat`. */
  renew(nodeId: string, secretId: string): number | undefined {
    const node = this.#recognize(nodeId, secretId);
    return node?.ok && node.value.status === "ready" ? this.#ports.heard(nodeId) : undefined;
  }

  /** Resolves when the reports are written. A node that missed heartbeats must report even if it has no changes. */
  async report(nodeId: string, secretId: string, reports: readonly AllocationReport[]): Promise<Result<void>> {
    const node = this.#recognize(nodeId, secretId) ?? (await this.identify(nodeId, secretId));
    if (!node.ok) return node;
    if (reports.length === 0 && !mustReport(node.value)) return ok(undefined);
    const credible = (): readonly AllocationReport[] => credibleReports(this.#ports.store(), nodeId, reports);
    if (credible() === reports) return this.#reports.add(nodeId, reports);
    // A node sends its services only once, so they must not be dropped because of a stale state.
    const current = await this.#ports.current();
    return current.ok ? this.#reports.add(nodeId, credible()) : current;
  }

  endUnderway(allocId: string): Promise<unknown> | undefined {
    return this.#reports.endUnderway(allocId);
  }

  /** Sends a node its allocations: first all of them, and then those that change. */
  async watch(nodeId: string, secretId: string, push: (batch: PushedChanges) => void): Promise<Result<Disposable>> {
    const current = await this.#ports.current();
    if (!current.ok) return current;
    const node = this.#authenticate(nodeId, secretId);
    return node.ok ? ok(this.#pushes.watch(nodeId, push)) : node;
  }

  /** Checks the secret of a node against the current state. */
  async identify(nodeId: string, secretId: string): Promise<Result<Node>> {
    const current = await this.#ports.current();
    if (!current.ok) return current;
    return this.#authenticate(nodeId, secretId);
  }

  changed(changes: ChangeSet): void {
    this.#pushes.changed(changes);
  }

  /**
   * Returns the node if the local state accepts its secret. The local state may be stale, so a refusal is left to
   * `identify`, which first confirms the leadership with the other servers.
   */
  #recognize(nodeId: string, secretId: string): Result<Node> | undefined {
    const node = this.#ports.isLeading?.() ? this.#authenticate(nodeId, secretId) : undefined;
    return node?.ok ? node : undefined;
  }

  #authenticate(nodeId: string, secretId: string): Result<Node> {
    const node = this.#ports.store().nodes.get(nodeId);
    if (!node) return err("not_found", "node not found");
    return secretOf(node) === secretId ? ok(node) : err("denied", "node secret ID does not match");
  }

  #becomeReady(node: Node): Promise<Result<unknown>> {
    const wasLost = isSilent(node.status);
    const event = wasLost ? nodeEvent("Node reregistered by heartbeat") : null;
    const evaluatedIndex = this.#ports.store().lastIndex;
    return proposeWith(this.#ports.propose, this.#ports.nodeEvaluations(node.id, "returned"), (evaluations) => ({
      name: "nodeStatusUpdate",
      payload: { nodeId: node.id, status: "ready", event, evaluations, evaluatedIndex },
    }));
  }
}

function secretOf(node: Node): string {
  return node.secretId.reveal("authenticate");
}

function nodeEvent(message: string): NodeEvent {
  return { message, subsystem: "Cluster", details: null, timestampMs: 0, createIndex: 0 };
}
