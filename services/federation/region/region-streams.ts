import type { Duplex } from "node:stream";
import { err, ok, type Result, type TimerHandle } from "#core/base";
import { OutboundStream } from "./outbound-stream.ts";
import type { RegionPorts, RegionService } from "./ports.ts";

/** If a stream to one server is not open after this time, the next server is tried as well. */
const STAGGER_MS = 500;
/** A server that has sent no receipt after this time counts as silent. */
const RECEIPT_MS = 1500;
/** The maximum number of servers that are tried for one stream. */
const CANDIDATES_MAX = 9;
/** The prefix of a receipt. It is followed by the address of the leader, if the sender knows it. */
const RECEIPT = "leader ";

interface OpenOptions {
  readonly signal: AbortSignal;
  /**
   * Whether the request is safe to repeat. If so, a stream to a silent server is closed, and the caller can try another
   * server.
   */
  readonly isRepeatable: boolean;
}

/** The knowledge from earlier streams to a region: which server leads it, and which servers to try last. */
interface RoutingHints {
  leader: string | undefined;
  /** The addresses of the servers that were silent or knew no leader. The most recent one is last. */
  readonly avoided: Set<string>;
}

interface Opened {
  readonly address: string;
  readonly stream: Duplex;
}

/**
 * Opens streams to other regions, and accepts streams from them. The caller sends a greeting and its request without
 * waiting for a reply. The callee first sends a receipt that names its leader, so the next stream goes straight there.
 */
export class RegionStreams<Incoming extends Duplex = Duplex> {
  readonly #ports: RegionPorts<Incoming>;
  readonly #hints = new Map<string, RoutingHints>();

  constructor(ports: RegionPorts<Incoming>) {
    this.#ports = ports;
    ports.directory.onChange((region) => this.#hints.delete(region));
  }

  /** Accepts incoming streams for a service. `accept` gets a paused stream whose greeting has been read. */
  serve(service: RegionService, accept: (stream: Incoming, from: string, greeting: Buffer) => void): void {
    const { peers, leadership } = this.#ports;
    peers.serve(service, (stream, { region }) => {
      stream.once("data", (greeting: Buffer) => {
        stream.pause().write(Buffer.from(RECEIPT + (leadership.address() ?? "")));
        accept(stream, region, greeting);
      });
    });
  }

  /** Opens a stream to a server of the region, preferably its leader. If this fails, nothing has been sent. */
  async open(
    region: string,
    service: RegionService,
    greeting: Uint8Array,
    options: OpenOptions,
  ): Promise<Result<Duplex>> {
    const { directory, peers, timers } = this.#ports;
    if (!directory.names().includes(region))
      return noPath(`region ${JSON.stringify(region)} is not known here; known: ${directory.names().join(", ")}`);
    const candidates = this.#candidatesOf(region);
    const opened = await this.#openAny(region, service, candidates, options.signal);
    if (!opened.ok) return opened;
    const { address } = opened.value;
    const stream = new OutboundStream(opened.value.stream, timers);
    stream.write(greeting);
    const late = timers.after(RECEIPT_MS, () => {
      this.#avoid(region, address);
      // Avoiding the silent server is not enough: the other servers name it as their leader until they elect a new one,
      // and they may be unreachable too. So require a new handshake on every connection to the region.
      peers.doubt(region);
      if (options.isRepeatable && candidates.length > 1) stream.destroy();
    });
    void stream.receipt.then((receipt) => {
      late.cancel();
      if (receipt || !options.signal.aborted) this.#learn(region, address, receipt?.toString().slice(RECEIPT.length));
    });
    return ok(stream);
  }

  /**
   * Returns the addresses to try, the most promising one first. Servers that gossip considers failed are included,
   * because gossip is slow to notice that they are back.
   */
  #candidatesOf(region: string): string[] {
    const { directory, leadership } = this.#ports;
    if (region === directory.own) return [leadership.address() ?? []].flat();
    const { leader, avoided } = this.#hintsOf(region);
    const servers = directory.serversOf(region).toSorted((a, b) => Number(b.isReachable) - Number(a.isReachable));
    const addresses = servers.map(({ address }) => address);
    for (const address of avoided) if (!addresses.includes(address)) avoided.delete(address);
    const promising = addresses.filter((address) => !avoided.has(address));
    return [...new Set([leader ?? [], promising, ...avoided].flat())].slice(0, CANDIDATES_MAX);
  }

  #openAny(region: string, service: RegionService, addresses: string[], signal: AbortSignal): Promise<Result<Opened>> {
    const { peers, timers } = this.#ports;
    const untried = [...addresses];
    let [failures, reason, isSettled] = [0, "none has answered in time", false];
    let stagger: TimerHandle | undefined;
    return new Promise((resolve) => {
      const settle = (result: Result<Opened>): void => {
        isSettled = true;
        stagger?.cancel();
        signal.removeEventListener("abort", giveUp);
        resolve(result);
      };
      const giveUp = (): void =>
        settle(
          noPath(
            `no server of region ${JSON.stringify(region)} can be reached (${reason}); see \`drover server members\``,
          ),
        );
      const tryNext = async (): Promise<void> => {
        const address = untried.shift();
        if (address === undefined) return failures === addresses.length ? giveUp() : undefined;
        stagger?.cancel();
        stagger = timers.after(STAGGER_MS, () => void tryNext());
        const opened = await peers.open(address, service, region);
        if (opened.ok) return isSettled ? void opened.value.destroy() : settle(ok({ address, stream: opened.value }));
        this.#avoid(region, address);
        [failures, reason] = [failures + 1, opened.failure.message];
        if (!isSettled) await tryNext();
      };
      signal.addEventListener("abort", giveUp);
      if (signal.aborted) giveUp();
      else void tryNext();
    });
  }

  #learn(region: string, address: string, leader: string | undefined): void {
    if (!leader) return this.#avoid(region, address);
    const hints = this.#hintsOf(region);
    hints.avoided.delete(address);
    hints.leader = leader;
  }

  #avoid(region: string, address: string): void {
    const hints = this.#hintsOf(region);
    if (hints.leader === address) hints.leader = undefined;
    hints.avoided.delete(address);
    hints.avoided.add(address);
  }

  #hintsOf(region: string): RoutingHints {
    const hints = this.#hints.get(region) ?? { leader: undefined, avoided: new Set() };
    this.#hints.set(region, hints);
    return hints;
  }
}

function noPath(hint: string): Result<never> {
  return err("no_path", "No path to region", { field: "region", hint });
}
