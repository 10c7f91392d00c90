import { type Clock, type Failure, failure } from "#core/base";
import type { TemplateSource } from "#core/model";
import { type Answer, type Dependency, encodeAnswer } from "#core/template";
import type { TaskShare } from "./budget.ts";
import type { FileWatches } from "./file-watches.ts";
import { digestOf } from "./history.ts";

export interface AnswerDetails {
  /** The version of the value as its source reports it, such as `index 17`. */
  readonly version?: string | undefined;
  /** Whether the previous value is about to expire, so that templates must not wait for a quiet period. */
  readonly isUrgent?: boolean;
  /** The length of the response that the source keeps in memory. The answer may be only a small part of it. */
  readonly responseLength?: number;
}

export type OnAnswer = (answer: Answer, details?: AnswerDetails) => void;

/** Reports that a value is going to expire without a replacement. The text says when and why, and may contain secrets. */
export type OnExpiry = (text: string) => void;

export interface SourceCondition {
  /** The reason why the value cannot be read at the moment. */
  readonly problem?: Failure | undefined;
  /** Whether the value is read without a token although Consul has ACLs. Consul then silently hides entries. */
  readonly isAnonymous?: boolean;
  readonly leaseEvent?: TemplateSource["leaseEvent"] | undefined;
  readonly leaseEventTimeMs?: number | undefined;
  readonly leaseEndTimeMs?: number | undefined;
}

export interface SourceWatch {
  stop(): void;
  condition?(): SourceCondition;
  /** Reads the value now. Sources that report their changes by themselves do not need this. */
  refresh?(): void | Promise<void>;
}

/** Provides values from Consul, Vault and Nomad. A source may repeat an answer, but never answers before `watch` returns. */
export interface DependencySources {
  watch(dependency: Dependency, onAnswer: OnAnswer, onExpiry: OnExpiry): SourceWatch;
}

/** Returns a watch that only answers with an error, so that the task fails instead of waiting forever. */
export function refusedWatch(message: string, onAnswer: OnAnswer): SourceWatch {
  queueMicrotask(() => onAnswer({ kind: "error", message }));
  return { stop: () => undefined };
}

interface WatchesObserver {
  changed(dependency: Dependency, answer: Answer, isUrgent: boolean): void;
  expires(dependency: Dependency, text: string): void;
  failed(reason: string): void;
}

interface WatchesOptions {
  readonly sources: DependencySources;
  readonly clock: Clock;
  readonly share: TaskShare;
}

interface Entry {
  readonly watch: SourceWatch;
  last?: { readonly hash: string; readonly count: number; readonly timeMs: number };
  version?: string;
  /** The size of the value, which counts towards `VALUES_BYTES_MAX`. */
  length: number;
  /** The number of unanswered `refresh` calls. */
  refreshes: number;
  /** Whether a request to render has given up waiting for a refresh. */
  isOverdue: boolean;
}

const OVERDUE = failure("unavailable", "the request to read the value again has not been answered yet");

/** The maximum number of services, variables and files that the templates of one task may use. */
const WATCHES_MAX = 256;
const CONSUL_WATCHES_MAX = 1024;
const VAULT_WATCHES_MAX = 10_000;
/** An estimate of the memory that a watch needs without its value. */
const WATCH_BYTES = 4096;
/** Each secret in a value counts this much more than its length, because every message is searched for it. */
const SECRET_BYTES = 256;
/** The maximum total size of the values that the templates of a task read. The agent keeps all of them in memory. */
const VALUES_BYTES_MAX = 64 * 1024 * 1024;

const limits = {
  own: { countMax: WATCHES_MAX, what: "services, variables and files" },
  consul: { countMax: CONSUL_WATCHES_MAX, what: "queries to Consul; read many keys at once with tree or ls" },
  vault: { countMax: VAULT_WATCHES_MAX, what: "secrets" },
};

type Origin = keyof typeof limits;

const origins: Readonly<Record<Dependency["kind"], Origin>> = {
  key: "consul",
  keyList: "consul",
  service: "consul",
  services: "consul",
  nodes: "consul",
  node: "consul",
  datacenters: "consul",
  partitions: "consul",
  peerings: "consul",
  caRoots: "consul",
  caLeaf: "consul",
  exportedServices: "consul",
  importedServices: "consul",
  secret: "vault",
  secretList: "vault",
  certificate: "vault",
  file: "own",
  environment: "own",
  variable: "own",
  variableList: "own",
  nomadService: "own",
  nomadServices: "own",
};

export function originOf({ kind }: Dependency): Origin {
  return origins[kind];
}

/** Watches the dependencies of one task's templates, within the limits of a task, and reports the answers that are new. */
export class TaskWatches {
  readonly #sources: DependencySources;
  readonly #files: FileWatches;
  readonly #share: TaskShare;
  readonly #clock: Clock;
  readonly #observer: WatchesObserver;
  readonly #entries = new Map<string, Entry>();
  readonly #counts = { own: 0, consul: 0, vault: 0 };
  readonly #unanswered = new Set<Entry>();
  #length = 0;

  constructor({ sources, clock, share }: WatchesOptions, files: FileWatches, observer: WatchesObserver) {
    this.#sources = sources;
    this.#files = files;
    this.#share = share;
    this.#clock = clock;
    this.#observer = observer;
  }

  get unanswered(): number {
    return this.#unanswered.size;
  }

  add(dependency: Dependency): void {
    const origin = originOf(dependency);
    const { countMax, what } = limits[origin];
    if (++this.#counts[origin] > countMax)
      return this.#observer.failed(`the templates of a task may use at most ${countMax} ${what}`);
    const onAnswer: OnAnswer = (answer, details = {}) => this.#receive(dependency, answer, details);
    const watch =
      dependency.kind === "file"
        ? this.#files.watch(dependency.path, onAnswer)
        : this.#sources.watch(dependency, onAnswer, (text) => this.#observer.expires(dependency, text));
    const entry = { watch, length: 0, refreshes: 0, isOverdue: false };
    this.#entries.set(dependency.name, entry);
    this.#unanswered.add(entry);
    this.#share.add(WATCH_BYTES);
  }

  remove(dependency: Dependency): void {
    const entry = this.#entries.get(dependency.name);
    if (entry === undefined) return;
    entry.watch.stop();
    this.#entries.delete(dependency.name);
    this.#unanswered.delete(entry);
    this.#counts[originOf(dependency)]--;
    this.#length -= entry.length;
    this.#share.add(-WATCH_BYTES - entry.length);
  }

  async refresh(): Promise<void> {
    await Promise.allSettled(Array.from(this.#entries.values(), refreshEntry));
  }

  /** Marks the values that `refresh` is still waiting for as stale, until they arrive. */
  markOverdue(): void {
    for (const entry of this.#entries.values()) entry.isOverdue = entry.refreshes > 0;
  }

  describe({ name }: Dependency): SourceCondition & { readonly version: string; readonly receiveTimeMs: number } {
    const entry = this.#entries.get(name);
    const condition = entry?.watch.condition?.();
    const problem = condition?.problem ?? (entry?.isOverdue ? OVERDUE : undefined);
    return { ...condition, problem, version: entry?.version ?? "", receiveTimeMs: entry?.last?.timeMs ?? 0 };
  }

  stop(): void {
    for (const { watch } of this.#entries.values()) watch.stop();
    this.#entries.clear();
    this.#unanswered.clear();
  }

  #receive(dependency: Dependency, answer: Answer, details: AnswerDetails): void {
    const { version, isUrgent = false, responseLength = 0 } = details;
    const entry = this.#entries.get(dependency.name);
    if (entry === undefined) return;
    const digest = digestOf(encodeAnswer(answer));
    const secretCount = answer.kind === "value" ? (answer.secrets?.length ?? 0) : 0;
    const length = Math.max(digest.length, responseLength) + secretCount * SECRET_BYTES;
    const growth = length - entry.length;
    this.#length += growth;
    entry.length = length;
    if (this.#length > VALUES_BYTES_MAX)
      return this.#observer.failed(
        `the values that the templates of the task read are together longer than ${VALUES_BYTES_MAX} bytes`,
      );
    this.#share.add(growth);
    if (this.#share.eviction) return;
    if (version !== undefined) entry.version = version;
    if (digest.hash === entry.last?.hash) return;
    this.#unanswered.delete(entry);
    entry.last = { hash: digest.hash, count: (entry.last?.count ?? 0) + 1, timeMs: this.#clock.nowMs() };
    entry.version = version ?? (answer.kind === "value" ? `answer ${entry.last.count}` : "");
    this.#observer.changed(dependency, answer, isUrgent);
  }
}

async function refreshEntry(entry: Entry): Promise<void> {
  entry.refreshes++;
  try {
    await entry.watch.refresh?.();
  } finally {
    if (--entry.refreshes === 0) entry.isOverdue = false;
  }
}
