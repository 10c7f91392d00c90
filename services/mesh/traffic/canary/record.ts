import { hostname } from "node:os";
import { err, ok, type Result, utf8Decode, utf8Encode } from "#core/base";
import { type CanaryCommand, type CanaryState, parseState } from "#core/canary";
import {
  createSession,
  deleteKey,
  destroySession,
  readKey,
  renewSession,
  type Transport,
  writeKey,
} from "#integrations/consul";

/**
 * The key prefix in Consul's key-value store under which a canary keeps its lock, its state, and a command for its
 * controller.
 */
const ROOT = "drover-mesh/canary";
/**
 * The TTL of the lock's session, and the minimum that Consul accepts. Consul may keep a session for up to twice as
 * long.
 */
const SESSION_TTL_MS = 10_000;
const LOCK_DELAY_MS = 1_000;

/** The entries of a rollout in Consul's key-value store. */
export class CanaryRecord {
  readonly #transport: Transport;
  readonly #service: string;
  #session: string | undefined;
  #index = 0;

  constructor(transport: Transport, service: string) {
    this.#transport = transport;
    this.#service = service;
  }

  /** Reads the stored state. Returns null if the service never had a canary. */
  async read(): Promise<Result<CanaryState | null>> {
    const pair = await readKey(this.#transport, this.#key("state"));
    if (!pair.ok) return pair;
    this.#index = pair.value?.modifyIndex ?? 0;
    if (!pair.value) return ok(null);
    const state = parseState(utf8Decode(pair.value.value));
    if (state.ok) return state;
    return err("corrupt", `${this.#key("state")}: ${state.failure.message}`, {
      hint: "check the value; if nobody needs it, delete the key",
    });
  }

  /**
   * Stores the state, but only if nobody else has written since this process last read or wrote it. Otherwise another
   * process has taken over, and the failure is `cancelled`.
   */
  async write(state: CanaryState): Promise<Result<void>> {
    const value = utf8Encode(JSON.stringify(state));
    const written = await writeKey(this.#transport, this.#key("state"), value, { cas: this.#index });
    if (!written.ok) return written;
    if (!written.value) return err("cancelled", "another controller has taken over");
    const pair = await readKey(this.#transport, this.#key("state"));
    if (!pair.ok) return pair;
    this.#index = pair.value?.modifyIndex ?? 0;
    return ok(undefined);
  }

  /** Returns a description of the process that holds the lock, or undefined if no process does. */
  async holder(): Promise<Result<string | undefined>> {
    const pair = await readKey(this.#transport, this.#key("lock"));
    if (!pair.ok) return pair;
    return ok(pair.value?.session === undefined ? undefined : utf8Decode(pair.value.value));
  }

  /**
   * Tries to take the lock. Returns false while another process holds it, and for a second after the session of its
   * last holder ended.
   */
  async lock(): Promise<Result<boolean>> {
    if (this.#session === undefined) {
      const session = await createSession(this.#transport, {
        name: `drover mesh canary ${this.#service}`,
        ttlMs: SESSION_TTL_MS,
        lockDelayMs: LOCK_DELAY_MS,
        behavior: "release",
      });
      if (!session.ok) return session;
      this.#session = session.value;
    }
    const value = utf8Encode(`process ${process.pid} on ${hostname()}`);
    return writeKey(this.#transport, this.#key("lock"), value, { acquire: this.#session });
  }

  /**
   * Renews the session of the lock. The failure is `not_found` if the session has ended; another process may then hold
   * the lock.
   */
  async renew(): Promise<Result<void>> {
    if (this.#session === undefined) return err("not_found", "no session");
    const renewed = await renewSession(this.#transport, this.#session);
    if (!renewed.ok && renewed.failure.code === "not_found") this.#session = undefined;
    return renewed;
  }

  async unlock(): Promise<void> {
    if (this.#session === undefined) return;
    // Release the lock explicitly, so that it is free immediately. After merely destroying the session, Consul would
    // block the lock for `LOCK_DELAY_MS`.
    await writeKey(this.#transport, this.#key("lock"), new Uint8Array(), { release: this.#session });
    await destroySession(this.#transport, this.#session);
    this.#session = undefined;
  }

  sendCommand(command: CanaryCommand): Promise<Result<boolean>> {
    return writeKey(this.#transport, this.#key("command"), utf8Encode(command), {});
  }

  /** Returns the command that was left for the controller and that it has not taken yet. */
  async pendingCommand(): Promise<Result<CanaryCommand | undefined>> {
    const pair = await readKey(this.#transport, this.#key("command"));
    if (!pair.ok) return pair;
    return ok(pair.value ? commandOf(utf8Decode(pair.value.value)) : undefined);
  }

  clearCommand(): Promise<Result<void>> {
    return deleteKey(this.#transport, this.#key("command"));
  }

  #key(name: "state" | "lock" | "command"): string {
    return `${ROOT}/${this.#service}/${name}`;
  }
}

const commands: Readonly<Record<CanaryCommand, true>> = {
  pause: true,
  resume: true,
  skip: true,
  approve: true,
  abort: true,
};

export function commandOf(text: string): CanaryCommand | undefined {
  return Object.hasOwn(commands, text) ? (text as CanaryCommand) : undefined;
}
