import { err, type Result, type TimerHandle, type Timers } from "#core/base";
import type { RootKey, WrappedKey } from "#core/model";
import type { Configuration } from "#core/raft";
import type { FileWrapper } from "./file-wrapper.ts";
import type { KeyWrapper } from "./ports.ts";

const STORE = "wrapping-key-store";
const FETCH = "wrapping-key-fetch";
/** The time that the other servers have to store or to send a wrapping key. */
const ANSWER_TIMEOUT_MS = 5000;
const RETRY_MS = 2000;

type KeyCall = typeof STORE | typeof FETCH;

/** The other servers of the region. Only servers can call each other in this way. */
export interface KeyPeers {
  others(): Configuration["members"];
  call(address: string, service: KeyCall, request: string): Promise<Result<string>>;
  answer(service: KeyCall, handle: (request: string) => Promise<Result<string>>): void;
}

/**
 * Replicates the files with the wrapping keys to every server. They are sent outside the log, because the log contains
 * the root keys that they protect.
 */
export class SharedWrapper implements KeyWrapper {
  readonly provider: string;
  readonly #wrapper: KeyWrapper;
  readonly #files: FileWrapper;
  readonly #peers: KeyPeers;
  readonly #timers: Timers;
  readonly #fetching = new Map<string, Promise<boolean>>();
  #wanted: ReadonlySet<string> = new Set();
  #retry: TimerHandle | undefined;

  /** Only keys that `wrapper` keeps in `files` are shared. With a key service, each server calls the service itself. */
  constructor(wrapper: KeyWrapper, files: FileWrapper, peers: KeyPeers, timers: Timers) {
    this.provider = wrapper.provider;
    this.#wrapper = wrapper;
    this.#files = files;
    this.#peers = peers;
    this.#timers = timers;
    peers.answer(STORE, (key) => files.importKey(key));
    peers.answer(FETCH, (id) => files.exportKey(id));
  }

  isCurrent(wrapped: WrappedKey): boolean {
    return this.#wrapper.isCurrent(wrapped);
  }

  /** Succeeds once a majority of the servers has the wrapping key on disk, which makes it as durable as the log. */
  async wrap(key: Uint8Array, context: string): Promise<Result<WrappedKey>> {
    const wrapped = await this.#wrapper.wrap(key, context);
    const voters = this.#peers.others().filter(({ suffrage }) => suffrage === "voter");
    if (!wrapped.ok || voters.length === 0 || !this.#files.isCurrent(wrapped.value)) return wrapped;
    const exported = await this.#files.exportKey(wrapped.value.wrappingKeyId);
    if (!exported.ok) return exported;
    const stored = voters.map(({ address }) => this.#peers.call(address, STORE, exported.value));
    if (await this.#succeed(Math.ceil(voters.length / 2), stored)) return wrapped;
    return err("unavailable", "too few servers have stored the wrapping key of the new root key", {
      hint: "make sure that a majority of the servers run and can write to their data directories",
    });
  }

  async unwrap(wrapped: WrappedKey, context: string): Promise<Result<Uint8Array>> {
    const unwrapped = await this.#wrapper.unwrap(wrapped, context);
    if (unwrapped.ok || unwrapped.failure.code !== "corrupt" || !this.#files.isCurrent(wrapped)) return unwrapped;
    await this.#fetch(wrapped.wrappingKeyId);
    return this.#files.unwrap(wrapped, context);
  }

  /**
   * Fetches the wrapping keys that these root keys need, while other servers still have them. Each call supersedes the
   * previous one.
   */
  keep(keys: readonly RootKey[]): void {
    const own = keys.filter(({ dataKey }) => this.#files.isCurrent(dataKey));
    this.#wanted = new Set(own.map(({ dataKey }) => dataKey.wrappingKeyId));
    this.#retry?.cancel();
    if (this.#peers.others().length > 0) void this.#fetchMissing(this.#wanted);
  }

  close(): void {
    this.keep([]);
  }

  async #fetchMissing(wanted: ReadonlySet<string>): Promise<void> {
    const found = await Promise.all(
      [...wanted].map(async (id) => (await this.#files.exportKey(id)).ok || this.#fetch(id)),
    );
    if (found.includes(false) && wanted === this.#wanted)
      this.#retry = this.#timers.after(RETRY_MS, () => void this.#fetchMissing(wanted));
  }

  #fetch(id: string): Promise<boolean> {
    const running = this.#fetching.get(id);
    if (running) return running;
    const asked = this.#peers.others().map(({ address }) => this.#fetchFrom(address, id));
    const fetching = this.#succeed(1, asked).finally(() => this.#fetching.delete(id));
    this.#fetching.set(id, fetching);
    return fetching;
  }

  async #fetchFrom(address: string, id: string): Promise<Result<unknown>> {
    const sent = await this.#peers.call(address, FETCH, id);
    return sent.ok ? this.#files.importKey(sent.value) : sent;
  }

  /** Resolves with true as soon as `count` calls have succeeded. It does not wait for the rest, which may hang. */
  #succeed(count: number, calls: readonly Promise<Result<unknown>>[]): Promise<boolean> {
    return new Promise((resolve) => {
      const finish = (isEnough: boolean): void => {
        timeout.cancel();
        resolve(isEnough);
      };
      const timeout = this.#timers.after(ANSWER_TIMEOUT_MS, () => finish(false));
      let missing = count;
      const counted = calls.map(async (call) => (await call).ok && --missing === 0 && finish(true));
      void Promise.all(counted).then(() => finish(false));
    });
  }
}
