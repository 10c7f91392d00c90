import { ok, type Result, Semaphore } from "#core/base";
import type { AllocCounters } from "#core/rpc";
import type { AutoscalerPorts } from "./ports.ts";
import { inTurn } from "./turns.ts";

const REQUESTS_MAX = 64;
const PAUSE_MS = 1000;

/** The counters in the answer of a node, by the ids of their allocations. */
type Reading = Result<ReadonlyMap<string, AllocCounters>>;

/**
 * Reads the counters of allocations. Each node gets one request at a time and then a pause, and the questions that
 * arrive meanwhile share the next request. The number of requests therefore depends on the nodes and not on the
 * policies, and a node that does not answer occupies only one turn.
 */
export class NodeReader {
  readonly #ports: Pick<AutoscalerPorts, "askNode" | "timers">;
  readonly #turns = new Semaphore(REQUESTS_MAX);
  /** The requests that have not been sent yet, by node. */
  readonly #unsent = new Map<string, { readonly allocIds: Set<string>; readonly reading: Promise<Reading> }>();
  /** Each promise resolves when its node may be asked again. */
  readonly #busy = new Map<string, Promise<unknown>>();

  constructor(ports: Pick<AutoscalerPorts, "askNode" | "timers">) {
    this.#ports = ports;
  }

  /** The result may also contain allocations that others have asked for. */
  read(nodeId: string, namespace: string, wanted: Iterable<string>): Promise<Reading> {
    const unsent = this.#unsent.get(nodeId);
    const allocIds = unsent?.allocIds ?? new Set<string>();
    for (const id of wanted) allocIds.add(id);
    if (unsent) return unsent.reading;
    const reading = this.#send(nodeId, namespace, allocIds);
    this.#unsent.set(nodeId, { allocIds, reading });
    return reading;
  }

  async #send(nodeId: string, namespace: string, allocIds: ReadonlySet<string>): Promise<Reading> {
    await this.#busy.get(nodeId);
    const asking = inTurn(this.#turns, namespace, () => {
      this.#unsent.delete(nodeId);
      return this.#ports.askNode(nodeId, [...allocIds]);
    });
    const pause = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#ports.timers.after(PAUSE_MS, resolve));
      this.#busy.delete(nodeId);
    };
    this.#busy.set(nodeId, asking.then(pause, pause));
    const answer = await asking;
    return answer.ok ? ok(new Map(answer.value.map((counters) => [counters.allocId, counters]))) : answer;
  }
}
