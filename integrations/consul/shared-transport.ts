import { createHash } from "node:crypto";
import { readlinkSync, rmSync, symlinkSync } from "node:fs";
import { request } from "node:http";
import { basename, dirname, join } from "node:path";
import { type Failure, failureOf, err, ok, type Random, type Result, type TimerHandle } from "#core/base";
import type { ConsulAddress } from "./address.ts";
import { ALIVE_PATH, Relay, type RelayOptions, UNREACHED } from "./relay.ts";
import { type ConsulAnswer, type ConsulRequest, NpmTransport, type Transport, unreachable } from "./transport.ts";

/** A relay that does not answer for this long is considered hung, even on a busy machine. */
const ALIVE_MS = 5_000;
const CHECK_MS = 1_000;
/**
 * When a relay exits, many processes notice it at the same time. Random delays up to this value let one of them replace
 * the relay before the others try.
 */
const JITTER_MS = 300;
const TRIES_MAX = 5;

export interface SharedOptions extends RelayOptions {
  /** A folder that only this user may enter. It must be the same for all processes that share connections. */
  readonly folder: string;
  /** Whether this process may become the relay. If not, it uses an existing relay, or else asks Consul directly. */
  readonly mayRelay: boolean;
  readonly random: Random;
}

/** The current route to Consul: through the relay, or direct. */
interface Way {
  readonly transport: NpmTransport;
  readonly isRelayed: boolean;
}

/**
 * Sends requests to Consul through one process of this machine, the relay, so that all processes share its connections.
 * If that process exits or hangs, another one takes its place.
 */
export class SharedTransport implements Transport {
  readonly #address: ConsulAddress;
  readonly #options: SharedOptions;
  /** A symbolic link to the socket of the current relay. */
  readonly #link: string;
  #own: { readonly relay: Relay; readonly socket: string } | undefined;
  #way: Promise<Result<Way>> | undefined;
  #checkTimer: TimerHandle | undefined;
  /** The socket of a relay that was found to hang, so that nobody waits for it a second time. */
  #stuck: string | undefined;
  #isClosed = false;

  constructor(address: ConsulAddress, options: SharedOptions) {
    this.#address = address;
    this.#options = options;
    // Each request carries its own token. Everything else about the connection to Consul must be equal for processes to
    // share a relay.
    const place = JSON.stringify({ ...address, token: undefined });
    this.#link = join(options.folder, `consul-${createHash("sha256").update(place).digest("hex").slice(0, 6)}`);
  }

  async send(asked: ConsulRequest): Promise<Result<ConsulAnswer>> {
    for (let tries = 1; ; tries++) {
      const way = (this.#way ??= this.#find());
      const found = await way;
      if (!found.ok) {
        this.#way = undefined;
        return found;
      }
      const { transport, isRelayed } = found.value;
      const answer = await transport.send(asked);
      if (answer.ok) return this.#unpacked(answer.value, asked);
      // A time-out or a cancelled request does not mean that the relay has exited.
      if (!isRelayed || this.#isClosed || codeOf(answer.failure) === undefined) return answer;
      this.#leave(way, found.value);
      if (tries >= TRIES_MAX || !mayRepeat(answer.failure, asked)) return this.#interrupted(asked);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#checkTimer?.cancel();
    void this.#way?.then((way) => {
      if (way.ok) way.value.transport.close();
      // End the relay again, in case one was still starting when `close` was called.
      this.#endRelay();
    });
    this.#endRelay();
  }

  /** Turns the relay's report that it could not reach Consul into a failure. */
  #unpacked(answer: ConsulAnswer, { path }: ConsulRequest): Result<ConsulAnswer> {
    if (answer.headers[UNREACHED] === undefined) return ok(answer);
    return { ok: false, failure: unreachable(this.#address, path, answer.text) };
  }

  #interrupted({ path }: ConsulRequest): Result<never> {
    const reason = "the proxy that relays this machine's requests to Consul has exited or hangs";
    return { ok: false, failure: unreachable(this.#address, path, reason) };
  }

  async #find(): Promise<Result<Way>> {
    for (let tries = 1; !(await this.#isRelayed()); tries++) {
      if (!this.#options.mayRelay && (targetOf(this.#link) === undefined || tries >= TRIES_MAX))
        return ok({ transport: new NpmTransport(this.#address), isRelayed: false });
      // A command that may not become the relay waits until a proxy has replaced the one that exited.
      const begun = this.#options.mayRelay ? await this.#beginRelay() : ok(await this.#pause(JITTER_MS));
      if (!begun.ok) return begun;
      if (tries >= TRIES_MAX) return err("unavailable", `${this.#link}: no process of this machine relays to Consul`);
    }
    const relay = { ...this.#address, url: "http://localhost", socketPath: this.#link, tls: undefined };
    const transport = new NpmTransport(relay, this.#address);
    this.#stuck = undefined;
    this.#checkSoon();
    return ok({ transport, isRelayed: true });
  }

  async #isRelayed(): Promise<boolean> {
    const target = targetOf(this.#link);
    return target !== undefined && target !== this.#stuck && (await isAlive(this.#link));
  }

  /**
   * Tries to become the relay. The process that creates the symbolic link is the relay. A link to a process that has
   * exited is removed first.
   */
  async #beginRelay(): Promise<Result<void>> {
    const left = targetOf(this.#link);
    if (left !== undefined) {
      await this.#pause(this.#options.random.below(JITTER_MS));
      if (targetOf(this.#link) !== left || (await this.#isRelayed())) return ok(undefined);
      rmSync(this.#link, { force: true });
      rmSync(join(dirname(this.#link), left), { force: true });
    }
    // Closing a server also removes its socket. An earlier server with the same socket name must therefore be closed
    // before the new one starts.
    this.#endRelay();
    // The socket's name contains the process ID, so that users can see which process is the relay.
    const socket = `${this.#link}-${process.pid}`;
    rmSync(socket, { force: true });
    const relay = await Relay.listen(socket, this.#address, this.#options);
    if (!relay.ok) return relay;
    this.#own = { relay: relay.value, socket };
    try {
      symlinkSync(basename(socket), this.#link);
    } catch (error) {
      this.#endRelay();
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") return err("io", failureOf(error).message);
    }
    return ok(undefined);
  }

  #endRelay(): void {
    if (!this.#own) return;
    if (this.#isLinked) rmSync(this.#link, { force: true });
    this.#own.relay.close();
    this.#own = undefined;
  }

  get #isLinked(): boolean {
    return this.#own !== undefined && targetOf(this.#link) === basename(this.#own.socket);
  }

  #checkSoon(): void {
    this.#checkTimer?.cancel();
    if (!this.#isClosed) this.#checkTimer = this.#options.timers.after(CHECK_MS, () => void this.#checkRelay());
  }

  /**
   * Checks the relay regularly, because a process that hangs keeps its connections open. If this process is the relay
   * and was replaced while it hung, it stops relaying.
   */
  async #checkRelay(): Promise<void> {
    if (this.#own && !this.#isLinked) this.#endRelay();
    const way = this.#way;
    const found = await way;
    const target = targetOf(this.#link);
    if (way && found?.ok && !(await isAlive(this.#link))) {
      this.#stuck = target;
      this.#leave(way, found.value);
    }
    this.#checkSoon();
  }

  /**
   * Stops using a relay. Requests that are under way fail, and `send` repeats them through the next relay if that is
   * safe.
   */
  #leave(way: Promise<Result<Way>>, { transport }: Way): void {
    if (this.#way !== way) return;
    this.#way = undefined;
    transport.close();
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#options.timers.after(delayMs, resolve));
  }
}

/**
 * Whether a request may be repeated after the relay was lost. That is safe if it was never sent, or if it is a plain
 * read. A write is not repeated, because it may have been carried out although its answer was lost. A blocking query is
 * not repeated either. Consul itself may have been down, and a new leader can answer from an outdated state. The caller
 * must see the failure, so that it starts again with a consistent read.
 */
function mayRepeat(lost: Failure, { method, query }: ConsulRequest): boolean {
  const code = codeOf(lost);
  const isUnsent = code === "ECONNREFUSED" || code === "ENOENT";
  return isUnsent || (method === "GET" && query?.["wait"] === undefined);
}

function codeOf({ cause }: Failure): string | undefined {
  return (cause as NodeJS.ErrnoException | undefined)?.code;
}

function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link);
  } catch {
    return undefined;
  }
}

function isAlive(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const sent = request({ socketPath, path: ALIVE_PATH, timeout: ALIVE_MS, agent: false }, (answer) => {
      answer.resume();
      resolve(answer.statusCode === 200);
    });
    sent.on("timeout", () => sent.destroy());
    sent.on("error", () => resolve(false));
    sent.end();
  });
}
