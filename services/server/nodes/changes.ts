import { err, ok, type Result } from "#core/base";
import type { Command } from "#core/fsm";
import {
  type Evaluation,
  type Node,
  type NodeDrainRequest,
  type NodeEligibility,
  nodeEligibilities,
} from "#core/model";
import type { Store } from "#core/store";
import { proposeWith } from "#server/leader";

export interface NodeChangesPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  /** Creates evaluations for all jobs that have allocations on the node, and for all system jobs. */
  readonly nodeEvaluations: (nodeId: string) => Evaluation[];
}

/** The result of a change to a node. If nothing had to change, the index is 0. */
export interface NodeChanged {
  readonly index: number;
  readonly evalIds: readonly string[];
}

/** Carries out the changes that operators make to nodes: eligibility, evaluation, purging and draining. */
export class NodeChanges {
  readonly #ports: NodeChangesPorts;

  constructor(ports: NodeChangesPorts) {
    this.#ports = ports;
  }

  async setEligibility(nodeId: string, wanted: string): Promise<Result<NodeChanged>> {
    const eligibility = nodeEligibilities.find((known) => known === wanted);
    if (eligibility === undefined)
      return err("invalid", `invalid scheduling eligibility ${JSON.stringify(wanted)}`, {
        field: "Eligibility",
        hint: `it must be one of: ${nodeEligibilities.join(", ")}`,
      });
    const node = this.#find(nodeId);
    if (!node.ok) return node;
    if (node.value.schedulingEligibility === eligibility) return ok({ index: 0, evalIds: [] });
    return this.#write(this.#evaluationsFor(nodeId, eligibility), (evaluations, evaluatedIndex) => ({
      name: "nodeEligibility",
      payload: { nodeId, eligibility, evaluations, evaluatedIndex },
    }));
  }

  /** Evaluates all jobs that have allocations on the node, and all system jobs. */
  async evaluate(nodeId: string): Promise<Result<NodeChanged>> {
    const node = this.#find(nodeId);
    if (!node.ok) return node;
    const all = this.#ports.nodeEvaluations(nodeId);
    if (all.length === 0) return ok({ index: 0, evalIds: [] });
    return this.#write(all, (evaluations) => ({ name: "evaluationUpdate", payload: { evaluations } }));
  }

  /** Removes a node. Its jobs are evaluated, so that its allocations are replaced on other nodes. */
  async purge(nodeId: string): Promise<Result<NodeChanged>> {
    const node = this.#find(nodeId);
    if (!node.ok) return node;
    return this.#write(this.#ports.nodeEvaluations(nodeId), (evaluations, evaluatedIndex) => ({
      name: "nodeDeregister",
      payload: { nodeId, evaluations, evaluatedIndex },
    }));
  }

  /** Begins a drain, or changes the one in progress. If `drainSpec` is null, it ends the drain. */
  async drain(
    nodeId: string,
    { drainSpec: spec, markEligible, meta }: NodeDrainRequest,
    accessorId: string,
  ): Promise<Result<NodeChanged>> {
    const node = this.#find(nodeId);
    if (!node.ok) return node;
    const missed = this.#evaluationsFor(nodeId, spec === null && markEligible ? "eligible" : "ineligible");
    const drain = { nodeId, spec, markEligible, meta, accessorId };
    return this.#write(missed, (evaluations, evaluatedIndex) => ({
      name: "nodeDrain",
      payload: { ...drain, evaluations, evaluatedIndex },
    }));
  }

  #find(nodeId: string): Result<Node> {
    const node = this.#ports.store().nodes.get(nodeId);
    return node ? ok(node) : err("invalid", "node not found", { hint: "`drover node status` lists all nodes" });
  }

  /**
   * Returns the evaluations for a change of eligibility. A node that becomes eligible may run system jobs that it has
   * missed. If it becomes ineligible, running rollouts of system jobs must stop waiting for it.
   */
  #evaluationsFor(nodeId: string, eligibility: NodeEligibility): Evaluation[] {
    const store = this.#ports.store();
    const isRollingOut = ({ type, namespace, jobId }: Evaluation): boolean =>
      type === "system" && store.latestDeployment(namespace, jobId)?.status === "running";
    const all = this.#ports.nodeEvaluations(nodeId);
    return eligibility === "eligible" ? all : all.filter(isRollingOut);
  }

  async #write(
    evaluations: readonly Evaluation[],
    commandOf: (evaluations: readonly Evaluation[], evaluatedIndex: number) => Command,
  ): Promise<Result<NodeChanged>> {
    const { lastIndex } = this.#ports.store();
    const written = await proposeWith(this.#ports.propose, evaluations, (part) => commandOf(part, lastIndex));
    if (!written.ok) return written;
    return ok({ index: written.value.index, evalIds: evaluations.map(({ id }) => id) });
  }
}
