import { createHash, randomBytes } from "node:crypto";
import { err, type Logger, noLeader, ok, orThrow, Prng, type Result, utf8Encode } from "#core/base";
import { type Command, encodeCommand, persist, restore, StateMachine } from "#core/fsm";
import { RootKey, StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import { type ChangeSet, Store } from "#core/store";
import { decodeBinary, encodeBinary } from "#core/wire";
import type { MessageHandler, RegionMessage, Regions, SendOptions } from "#federation/region";
import type { SharedRules } from "#federation/replication";
import type { Consensus } from "#server/consensus";
import type { Cipher } from "#server/keyring";
import { tokenContext } from "#server/tokens";
import { openSharedRules } from "#cli/agent";
import { ManualTime } from "#test/clients";

type Handler = (request: Uint8Array, from: string, signal: AbortSignal) => Promise<Result<Uint8Array>>;

/** A region with a real state machine and the real replication, whose log is an array. */
export class RulesRegion {
  readonly name: string;
  readonly entries: Uint8Array[] = [];
  readonly cipher: Cipher;
  machine = new StateMachine(new Store());
  rules!: SharedRules;
  handlers = new Map<string, Handler>();
  changeListeners: ((region: string) => void)[] = [];
  term = new AbortController();
  isCut = false;
  /** Runs after each log entry is applied, before the replication is notified. */
  afterEntry: (command: Command) => void = () => undefined;
  readonly #world: RulesWorld;
  #applied: (changes: ChangeSet) => void = () => undefined;
  #lead: (isLeader: boolean) => void = () => undefined;

  constructor(name: string, world: RulesWorld) {
    this.name = name;
    this.#world = world;
    this.cipher = cipherOf(name);
    this.wipe();
  }

  get store(): Store {
    return this.machine.store;
  }

  /** Starts the region with an empty data directory. */
  wipe(authority = this.#world.authority): void {
    this.restart(new Store(), authority);
    this.store.rootKeys.put(empty(RootKey, { keyId: this.name }));
  }

  snapshot(): Uint8Array[] {
    using state = persist(this.store);
    return [...state];
  }

  /** Kills the server, and starts it again from a snapshot. Its open requests get no answer. */
  restart(store = orThrow(restore(this.snapshot())), authority = this.#world.authority): void {
    this.term.abort();
    this.#lead(false);
    const { signal } = (this.term = new AbortController());
    [this.machine, this.handlers, this.changeListeners] = [new StateMachine(store), new Map(), []];
    const { machine } = this;
    const consensus: Parameters<typeof openSharedRules>[1]["consensus"] = {
      get store() {
        return machine.store;
      },
      propose: async (command) => {
        await Promise.resolve();
        const written = signal.aborted ? noLeader : this.write(command);
        return signal.aborted ? noLeader : written;
      },
      onApplied: (listener) => (this.#applied = listener),
      onRestored: () => undefined,
      onLeadership: (listener) =>
        (this.#lead = (isLeader) => listener({ isLeader, isEstablished: isLeader, leader: undefined })),
    };
    const { time, random, logger } = this.#world;
    const parts = { consensus, regions: this.#world.regionsOf(this), cipher: this.cipher };
    this.rules = openSharedRules({ server: { authoritative_region: authority } }, parts, {
      clock: time,
      timers: time,
      random,
      logger,
    });
    time.after(0, () => signal.aborted || this.#lead(true));
  }

  write(command: Command): Awaited<ReturnType<Consensus["propose"]>> {
    const { machine, store } = this;
    const entry = encodeCommand(command, { timeMs: Math.floor(this.#world.time.nowMs()), seed: 1, requestId: "" });
    this.entries.push(entry);
    const { changes, outcome } = machine.apply(store.lastIndex - store.restoration.indexOffset + 1, entry);
    this.afterEntry(command);
    if (machine.store !== store) this.restart();
    else if (machine === this.machine) this.#applied(changes);
    return outcome.ok ? ok({ index: changes.index, outcome: outcome.value }) : outcome;
  }

  /** Creates a global token whose secret is `secret-ID`. */
  async createToken(accessorId: string, fields: Partial<StoredAclToken> = {}): Promise<Result<unknown>> {
    const encrypted = orThrow(await this.cipher.encrypt(utf8Encode(`secret-${accessorId}`), tokenContext(accessorId)));
    const token = { accessorId, secretHash: `hash-${accessorId}`, type: "client", global: true, encrypted, ...fields };
    return this.write({ name: "tokenCreate", payload: empty(StoredAclToken, token) });
  }
}

/** Regions that exchange encoded messages in one process, under a manual clock. The first one is authoritative. */
export class RulesWorld {
  readonly time = new ManualTime();
  readonly random = new Prng(7);
  readonly logger: Logger = { log: () => undefined, child: () => this.logger };
  readonly authority: string;
  readonly regions: RulesRegion[];
  readonly sent: { readonly name: string; readonly answerBytes: number }[] = [];
  /** The time that each request takes to arrive. */
  delayMs = 0;

  constructor(authority: string, ...others: readonly string[]) {
    this.authority = authority;
    this.regions = [authority, ...others].map((name) => new RulesRegion(name, this));
  }

  heal(region: RulesRegion): void {
    region.isCut = false;
    for (const each of this.regions)
      for (const { name } of this.regions) for (const listener of each.changeListeners) listener(name);
  }

  /** Lets time pass until the promise has settled. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const ended: unknown[] = [];
    void promise.finally(() => ended.push(true));
    while (ended.length === 0) await this.time.pass(50);
    return promise;
  }

  regionsOf(own: RulesRegion): Regions {
    const [{ signal: term }, { handlers, changeListeners }] = [own.term, own];
    return {
      own: own.name,
      names: () => this.regions.map(({ name }) => name).sort(),
      isReachable: (name) => this.#reach(own, name) !== undefined,
      onChange: (listener) => void changeListeners.push(listener),
      answer: <Request, Answer>(message: RegionMessage<Request, Answer>, handler: MessageHandler<Request, Answer>) =>
        void handlers.set(message.name, async (request, from, signal) => {
          const answer = await handler(orThrow(decodeBinary(message.request, request)), { from, signal });
          return answer.ok ? ok(encodeBinary(message.answer, answer.value)) : answer;
        }),
      send: async (region, message, request, options) => {
        const body = encodeBinary(message.request, request);
        const answer = term.aborted ? noLeader : await this.#deliver(own, region, message.name, body, options);
        this.sent.push({ name: message.name, answerBytes: answer.ok ? answer.value.length : 0 });
        return answer.ok ? decodeBinary(message.answer, answer.value) : answer;
      },
    };
  }

  #reach(from: RulesRegion, name: string): RulesRegion | undefined {
    return this.regions.find((to) => to.name === name && (to === from || (!to.isCut && !from.isCut)));
  }

  #deliver(
    from: RulesRegion,
    region: string,
    name: string,
    body: Uint8Array,
    options: SendOptions,
  ): Promise<Result<Uint8Array>> {
    const to = this.#reach(from, region);
    if (!to) return Promise.resolve(err("no_path", "No path to region"));
    return new Promise((resolve) => {
      const timeout = this.time.after(options.timeoutMs, () => resolve(err("timeout", "no answer in time")));
      this.time.after(this.delayMs, () => {
        const { signal } = to.term;
        void to.handlers
          .get(name)?.(body, from.name, signal)
          .then((answer) => {
            if (!this.#reach(from, region)) return;
            timeout.cancel();
            resolve(signal.aborted ? noLeader : answer);
          });
      });
    });
  }
}

/** Masks data with a key that only one region has, and that depends on the context. */
function cipherOf(keyId: string): Cipher {
  const key = randomBytes(16);
  const masked = (data: Uint8Array, context: string): Uint8Array => {
    const mask = createHash("sha256").update(key).update(context).digest();
    return Uint8Array.from(data, (byte, at) => byte ^ mask.readUInt8(at % mask.length));
  };
  return {
    encrypt: (clear, context) => Promise.resolve(ok({ keyId, data: masked(clear, context) })),
    decrypt: ({ data }, context) => Promise.resolve(ok(masked(data, context))),
  };
}
