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
/** A receipt consists of this text and the address of the leader, if the sender knows one. */
const RECEIPT = "leader ";

interface OpenOptions {
  readonly signal: AbortSignal;
  /** Whether the stream closes if its server is silent, so that the caller can repeat its request with another one. */
  readonly isRepeatable: boolean;
}

/** An experience records which server of a region leads, and which servers earlier streams have found useless. */
interface Experience {
  leader: string | undefined;
  /** The addresses of the servers that were silent or knew no leader. The most recent one is last. */
  readonly avoided: Set<string>;
}

interface Opened {
  readonly address: string;
  readonly stream: Duplex;
}

/**
 * Opens streams to regions, and accepts theirs. The caller sends a greeting and its request without waiting. The callee
 * first sends a receipt that names its leader, so the next stream goes straight there.
 */
export class RegionStreams<Incoming extends Duplex = Duplex> {
  readonly #ports: RegionPorts<Incoming>;
  readonly #experiences = new Map<string, Experience>();

  constructor(ports: RegionPorts<Incoming>) {
    this.#ports = ports;
    ports.directory.onChange((region) => this.#experiences.delete(region));
  }

  /** `accept` gets a paused stream, whose greeting has been read. */
  serve(service: RegionService, accept: (stream: Incoming, from: string, greeting: Buffer) => void): void {
    const { peers, leadership } = this.#ports;
    peers.serve(service, (stream, { region }) => {
      stream.once("data", (greeting: Buffer) => {
        stream.pause().write(Buffer.from(RECEIPT + (leadership.address() ?? "")));
        accept(stream, region, greeting);
      });
    });
  }

  /** Opens a stream to a server of the region, preferably its leader. After a failure, nothing has been sent. */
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
      // Avoiding the server is not enough. Its followers name it until their election, or may be cut off as well.
      peers.doubt(region);
      if (options.isRepeatable && candidates.length > 1) stream.destroy();
    });
    void stream.receipt.then((receipt) => {
      late.cancel();
      if (receipt || !options.signal.aborted) this.#learn(region, address, receipt?.toString().slice(RECEIPT.length));
    });
    return ok(stream);
  }

  /** Returns the addresses to try, the most promising one first. Failed servers count, because gossip is slow to notice their return. */
  #candidatesOf(region: string): string[] {
    const { directory, leadership } = this.#ports;
    if (region === directory.own) return [leadership.address() ?? []].flat();
    const { leader, avoided } = this.#experienceOf(region);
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
    const experience = this.#experienceOf(region);
    experience.avoided.delete(address);
    experience.leader = leader;
  }

  #avoid(region: string, address: string): void {
    const experience = this.#experienceOf(region);
    if (experience.leader === address) experience.leader = undefined;
    experience.avoided.delete(address);
    experience.avoided.add(address);
  }

  #experienceOf(region: string): Experience {
    const experience = this.#experiences.get(region) ?? { leader: undefined, avoided: new Set() };
    this.#experiences.set(region, experience);
    return experience;
  }
}

function noPath(hint: string): Result<never> {
  return err("no_path", "No path to region", { field: "region", hint });
}
