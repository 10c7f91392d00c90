import type { Duplex } from "node:stream";
import { err, type Result } from "#core/base";
import { Violation } from "../raft/ledger.ts";
import type { ServerProcess } from "./server.ts";

/** The maximum time for which a server holds a request while it finds no leader (docs/failover.md). */
const HOLD_MS = 5000;
const HOLD_TOLERANCE_MS = 300;

export type Handler = (leader: ServerProcess) => Promise<Result<unknown>>;

const noAnswer = err("no_leader", "the leader did not answer");

/**
 * Sends requests to the leader through the real routes and relays. Instead of an HTTP request, a relay carries the
 * number of the handler function that the leader is to call.
 */
export class Requests {
  readonly #handlers: Handler[] = [];
  readonly #open = new Map<number, ServerProcess>();

  /** The number of requests that a running server has not answered yet. */
  get unanswered(): number {
    return [...this.#open.values()].filter(({ agent }) => agent.isAlive).length;
  }

  /** Sends a request through a server. The promise never resolves if that server exits first. */
  async send(server: ServerProcess, handler: Handler): Promise<Result<unknown>> {
    const id = this.#handlers.push(handler) - 1;
    this.#open.set(id, server);
    await new Promise<void>((resolve) => server.agent.later(0, resolve));
    const answer = await this.#answer(server, id);
    this.#open.delete(id);
    return answer;
  }

  serve(server: ServerProcess, relay: Duplex): void {
    relay.once("data", (id: Buffer) => {
      void this.#answer(server, Number(id.toString())).then((answer) => relay.end(Buffer.from(JSON.stringify(answer))));
    });
  }

  async #answer(server: ServerProcess, id: number): Promise<Result<unknown>> {
    const { agent } = server;
    const { uptimeMs, pausedMs, host } = agent;
    const reached = await server.scheduling.route.reach("http", "user", () => true);
    const heldMs = Math.round(agent.uptimeMs - uptimeMs);
    if (heldMs - (agent.pausedMs - pausedMs) > HOLD_MS + HOLD_TOLERANCE_MS)
      throw new Violation("held requests", `${host.name} has held a request for ${heldMs} ms`);
    if (!reached.ok && heldMs < HOLD_MS)
      throw new Violation("held requests", `${host.name} gives up after ${heldMs} ms`);
    if (!reached.ok) return reached;
    if (reached.value === "here") return (this.#handlers[id] as Handler)(server);
    host.world.count("forwarded requests");
    return forward(reached.value, id);
  }
}

function forward(relay: Duplex, id: number): Promise<Result<unknown>> {
  return new Promise((resolve) => {
    relay.once("data", (answer: Buffer) => resolve(JSON.parse(answer.toString()) as Result<unknown>));
    relay.once("close", () => resolve(noAnswer)).resume();
    relay.write(Buffer.from(String(id)));
  });
}
