import { hash } from "node:crypto";
import { err, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import type { NodeCredentials } from "#core/rpc";
import type { NodeCalls } from "./node-calls.ts";
import { type NodeStream, type NodeStreamOptions, secretOf } from "./node-stream.ts";

/** The time within which the agent that holds a node must answer when another agent claims that node. */
const HOLDER_ANSWER_MS = 3_000;
/** The interval at which the node's lease is renewed during that time, so that the wait cannot make it count as down. */
const RENEW_MS = 500;
/** A request that changes nothing, and that clients of every version answer. */
const READ_META = { meta: { set: null, unset: null } };
const REPLACED = err(
  "conflict",
  "another agent has connected with the same node ID; if a data directory was copied, stop the agent of the copy, remove node.json from its state directory, and start it again",
);

type NodeClaimsOptions = Pick<NodeStreamOptions, "nodes" | "logger"> & { readonly timers: Timers };

/** Lets only one agent at a time act as a node, even if several have started from copies of one data directory. */
export class NodeClaims {
  readonly #options: NodeClaimsOptions;
  readonly #calls: NodeCalls;
  /**
   * The key is a digest of the node's id and secret. A claim therefore need not wait until the secret has been checked,
   * because a caller with a wrong secret cannot get in the way of the real node.
   */
  readonly #holders = new Map<string, NodeStream>();

  constructor(options: NodeClaimsOptions, calls: NodeCalls) {
    this.#options = options;
    this.#calls = calls;
  }

  /**
   * Gives the node to `stream` and ends the node's older stream, whose connection has usually broken unnoticed. Fails if
   * the older stream belongs to another agent that still answers.
   */
  async claim(credentials: NodeCredentials, stream: NodeStream): Promise<Result<void>> {
    const key = hash("sha256", `${credentials.nodeId} ${secretOf(credentials)}`, "base64");
    // Another stream may take the node during the wait, so the holder is looked up again after each one.
    for (let holder = this.#holders.get(key); holder && !stream.ended.aborted; holder = this.#holders.get(key)) {
      if (holder.agentId !== stream.agentId && (await this.#answers(holder, credentials)))
        return this.#refuse(credentials.nodeId, holder, stream);
      if (!stream.ended.aborted) holder.end(REPLACED);
    }
    if (stream.ended.aborted) return ok(undefined);
    this.#holders.set(key, stream);
    stream.ended.addEventListener("abort", () => this.#holders.delete(key));
    return ok(undefined);
  }

  async #answers(holder: NodeStream, credentials: NodeCredentials): Promise<boolean> {
    const { nodes, timers } = this.#options;
    const over = new AbortController();
    let timer: TimerHandle | undefined;
    const wait = (remainingMs: number): void => {
      nodes.renew(credentials.nodeId, secretOf(credentials));
      if (remainingMs <= 0) over.abort();
      else timer = timers.after(RENEW_MS, () => wait(remainingMs - RENEW_MS));
    };
    wait(HOLDER_ANSWER_MS);
    const limits = { signal: over.signal, ended: holder.ended };
    const answer = await this.#calls.ask((open) => holder.ask(open), READ_META, limits);
    timer?.cancel();
    over.abort();
    return answer.ok;
  }

  #refuse(nodeId: string, holder: NodeStream, stream: NodeStream): Result<never> {
    const message = `node ${nodeId} is in use by the agent at ${holder.address}, so the agent at ${stream.address} is refused; one of them runs on a copy of the other's data directory`;
    const hint = "stop the agent of the copy, remove node.json from its state directory, and start it again";
    this.#options.logger.log("warn", message, { hint });
    return err("conflict", message, { hint });
  }
}
