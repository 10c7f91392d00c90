import {
  backoffMs,
  err,
  type Failure,
  messageWithHint,
  ok,
  type Result,
  slicesWithin,
  type TimerHandle,
} from "#core/base";
import { MeshCopy, type MeshSubject } from "#core/model";
import { meshCopyKey } from "#core/store";
import { encodeBinary } from "#core/wire";
import { type ExchangePorts, followMessage, WAIT_MS } from "./ports.ts";

/** The maximum number of subjects that are copied from one region, in total and for one namespace. */
const SUBJECTS_MAX = 4_096;
const NAMESPACE_SUBJECTS_MAX = 1_024;
/** A copy is removed if no node has asked for it for this long. Nodes list all their subjects every few minutes. */
const UNUSED_MS = 600_000;
/** Proxies wait for the first copy of a subject, so the region has only this time to send it. */
const FIRST_ANSWER_MS = 2_000;
const LATE_MS = 5_000;
/** The pause between two requests. It lets a series of changes become one log entry, and grows with each failure. */
const PAUSE = { firstMs: 200, longestMs: 5_000 };
const ENTRY_BYTES = 512 * 1024;
/** The versions of the empty copies that are stored when a request fails. They never equal a real version. */
const UNANSWERED = "unanswered";
const DENIED = "denied";

interface NewsItem {
  readonly Position: number;
  readonly Version: unknown;
  readonly Value?: unknown;
  readonly Error?: unknown;
}

/**
 * Follows the subjects of one other region with a single blocking request, and writes their changes to the log. It
 * lasts for one term. The next leader goes on with the subjects that it finds in the state.
 */
export class Link {
  readonly #region: string;
  readonly #ports: ExchangePorts;
  readonly #wanted = new Map<string, { readonly subject: MeshSubject; readonly askedAtMs: number }>();
  /** The number of wanted subjects in each namespace. */
  readonly #counts = new Map<string, number>();
  #state: "idle" | "busy" | "busy and woken" | "stopped" = "idle";
  #blocking: AbortController | undefined;
  #timer: TimerHandle | undefined;
  #failures = 0;

  constructor(region: string, ports: ExchangePorts) {
    this.#region = region;
    this.#ports = ports;
  }

  follow(subject: MeshSubject): Result<void> {
    const isNew = !this.#wanted.has(meshCopyKey(subject));
    if (isNew && this.#isFull(subject.namespace))
      return err("too_many", `too many services of region ${this.#region} are called from this region`, {
        hint: "remove upstreams or failovers that lead there",
      });
    this.#wantRoots();
    this.#want(subject);
    if (isNew) this.wake();
    return ok(undefined);
  }

  wake(): void {
    this.#blocking?.abort();
    if (this.#state === "busy") this.#state = "busy and woken";
    if (this.#state === "idle") this.#runAfter(0);
  }

  stop(): void {
    this.#state = "stopped";
    this.#blocking?.abort();
    this.#timer?.cancel();
  }

  /** There is always room for the roots and the gateways, which belong to no namespace, because all calls need them. */
  #isFull(namespace: string): boolean {
    if (namespace === "") return false;
    return this.#wanted.size >= SUBJECTS_MAX || (this.#counts.get(namespace) ?? 0) >= NAMESPACE_SUBJECTS_MAX;
  }

  #want(subject: MeshSubject): void {
    const key = meshCopyKey(subject);
    if (!this.#wanted.has(key)) this.#count(subject.namespace, 1);
    this.#wanted.set(key, { subject, askedAtMs: this.#ports.clock.monotonicMs() });
  }

  #count(namespace: string, change: 1 | -1): void {
    const count = (this.#counts.get(namespace) ?? 0) + change;
    if (count === 0) this.#counts.delete(namespace);
    else this.#counts.set(namespace, count);
  }

  #wantRoots(): void {
    this.#want({ topic: "authority", region: this.#region, namespace: "", name: "", detail: "", version: "" });
  }

  #runAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#ports.timers.after(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    this.#state = "busy";
    const removed = await this.#removeUnused();
    const copied = removed.ok && this.#wanted.size > 0 ? await this.#copy() : removed;
    this.#finish(copied.ok ? undefined : copied.failure);
  }

  #finish(failure: Failure | undefined): void {
    const { logger, random } = this.#ports;
    if (this.#state === "stopped") return;
    const isWoken = this.#state === "busy and woken";
    this.#state = "idle";
    this.#failures = failure ? this.#failures + 1 : 0;
    // One failure is not reported, because a change of leader can cause it.
    if (this.#failures === 2)
      logger.log("warn", `cannot follow the mesh of region ${this.#region}: ${failure?.message}`);
    if (isWoken) this.#runAfter(0);
    else if (failure || this.#wanted.size > 0) this.#runAfter(Math.ceil(backoffMs(PAUSE, this.#failures, random)));
  }

  /**
   * Removes the copies that no node has asked for recently. If the region has left the federation, all its copies are
   * removed, so that its certificates are no longer accepted.
   */
  async #removeUnused(): Promise<Result<unknown>> {
    const { store, regions, clock } = this.#ports;
    const { copies, authority } = store().mesh;
    for (const { subject } of copies.rows.values())
      if (subject.region === this.#region && !this.#wanted.has(meshCopyKey(subject))) this.#want(subject);
    if (authority.row) this.#wantRoots();
    const oldestMs = regions.names().includes(this.#region) ? clock.monotonicMs() - UNUSED_MS : Infinity;
    const unused = [...this.#wanted.values()].filter(({ askedAtMs }) => askedAtMs < oldestMs);
    for (const { subject } of unused) {
      this.#wanted.delete(meshCopyKey(subject));
      this.#count(subject.namespace, -1);
    }
    const stored = unused.flatMap(({ subject }) => copies.get(subject) ?? []);
    return this.#write(stored, (part) => ({ put: null, remove: part.map(({ subject }) => subject) }));
  }

  async #copy(): Promise<Result<unknown>> {
    const { store, regions } = this.#ports;
    if (this.#state !== "busy") return ok(undefined);
    const subjects = [...this.#wanted.values()].map(({ subject }) => ({
      ...subject,
      version: store().mesh.copies.get(subject)?.subject.version ?? "",
    }));
    // A first request is never interrupted, because a steady flow of new subjects could then keep proxies waiting.
    const blocking = subjects.some(({ version }) => version === "") ? undefined : new AbortController();
    this.#blocking = blocking;
    const options = { timeoutMs: blocking ? WAIT_MS + LATE_MS : FIRST_ANSWER_MS, signal: blocking?.signal };
    const answer = await regions.send(this.#region, followMessage, { rules: this.#ports.rules(), subjects }, options);
    this.#blocking = undefined;
    if (blocking?.signal.aborted) return ok(undefined);
    const copies = answer.ok ? copiesIn(answer.value.news, subjects) : answer;
    const changed = copies.ok ? copies.value : standIns(subjects, copies.failure);
    const written = await this.#write(changed, (put) => ({ put, remove: null }));
    return copies.ok ? written : copies;
  }

  async #write(
    copies: readonly MeshCopy[],
    payloadOf: (part: readonly MeshCopy[]) => { put: readonly MeshCopy[] | null; remove: MeshSubject[] | null },
  ): Promise<Result<unknown>> {
    for (const part of slicesWithin(copies, (copy) => encodeBinary(MeshCopy, copy).length, ENTRY_BYTES)) {
      if (this.#state === "stopped") break;
      const written = await this.#ports.propose({ name: "meshCopiesChange", payload: payloadOf(part) });
      if (!written.ok) return written;
    }
    return ok(undefined);
  }
}

/** Reads an answer. Nothing but lists may reach the log, because servers and nodes later rely on that form. */
function copiesIn(news: string, subjects: readonly MeshSubject[]): Result<MeshCopy[]> {
  try {
    const copies = (JSON.parse(news) as NewsItem[]).flatMap(({ Position, Version, Value, Error: error }) => {
      const subject = subjects[Position];
      const json = JSON.stringify(Array.isArray(Value) ? Value : []);
      const problem = typeof error === "string" ? error : "";
      return subject && typeof Version === "string"
        ? [{ subject: { ...subject, version: Version }, json, problem }]
        : [];
    });
    return ok(copies);
  } catch {
    return err("corrupt", "its answer is not a list of subjects");
  }
}

/**
 * Returns the empty copies to store after a failed request. If the region is unreachable, only subjects without a copy
 * get one, so that proxies stop waiting. If it has denied the request, all copies are emptied, which also ends the
 * trust in its roots.
 */
function standIns(subjects: readonly MeshSubject[], failure: Failure): MeshCopy[] {
  const version = failure.code === "denied" ? DENIED : UNANSWERED;
  const reason = messageWithHint(failure);
  return subjects
    .filter((subject) => (version === DENIED ? subject.version !== DENIED : subject.version === ""))
    .map((subject) => ({
      subject: { ...subject, version },
      json: "[]",
      problem: `nothing is known about region ${subject.region}: ${reason}`,
    }));
}
