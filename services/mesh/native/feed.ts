import { backoffMs, err, type Failure, ok, type TimerHandle } from "#core/base";
import { MeshWatch } from "#core/model";
import { subjectKey, type SubjectName } from "#core/native-mesh";
import { encodeJson } from "#core/wire";
import { type Followed, type NativePorts, SharedValue } from "./followed.ts";

const WAIT_MS = 60_000;
/** A request is given up this long after its wait, because the connection may have broken without a notice. */
const LATE_MS = 15_000;
/** The pause between two requests. It lets a series of changes arrive as one, and grows with each failure. */
const PAUSE = { firstMs: 50, longestMs: 5_000 };

interface Subscription {
  readonly subject: SubjectName;
  readonly shared: SharedValue<unknown>;
  version: string;
}

interface NewsItem {
  readonly Position: number;
  readonly Version: string;
  readonly Value?: unknown;
  readonly Error?: string;
}

/**
 * Follows everything that the proxies of a node need with a single blocking request. The request lists the versions
 * that the node has, and the answer contains only the subjects that differ.
 */
export class Feed {
  readonly #ports: NativePorts;
  readonly #subscriptions = new Map<string, Subscription>();
  #request: AbortController | undefined;
  #timer: TimerHandle | undefined;
  #failures = 0;
  #problem: Failure | undefined;

  constructor(ports: NativePorts) {
    this.#ports = ports;
  }

  follow<T>(subject: SubjectName, changed: () => void): Followed<T> {
    const key = subjectKey(subject);
    const known = this.#subscriptions.get(key);
    const subscription = known ?? { subject, shared: new SharedValue(() => this.#drop(key)), version: "" };
    this.#subscriptions.set(key, subscription);
    // A subject that was refused may be allowed now, because the node has a new allocation.
    if (!known || known.shared.problem) this.#askAfter(0);
    const followed = subscription.shared.follow(changed) as Followed<T>;
    return { ...followed, problem: () => this.#problem ?? followed.problem() };
  }

  #drop(key: string): void {
    this.#subscriptions.delete(key);
    if (this.#subscriptions.size === 0) this.#stop();
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#request?.abort();
    this.#request = undefined;
  }

  #askAfter(delayMs: number): void {
    this.#stop();
    this.#timer = this.#ports.timers.after(delayMs, () => void this.#ask());
  }

  async #ask(): Promise<void> {
    const { post, timers, random } = this.#ports;
    const request = (this.#request = new AbortController());
    this.#timer = timers.after(WAIT_MS + LATE_MS, () => request.abort());
    const asked = [...this.#subscriptions.values()];
    const body = encodeJson(MeshWatch, { subjects: asked.map(({ subject, version }) => ({ ...subject, version })) });
    // The first request after a failure does not block, so that the end of an outage is noticed at once.
    const answer = await post(
      `/v1/mesh/watch?index=${this.#failures === 0 ? 1 : 0}&wait=${WAIT_MS}ms`,
      body,
      request.signal,
    );
    if (this.#request !== request) return;
    this.#request = undefined;
    this.#failures = answer.ok ? 0 : this.#failures + 1;
    this.#askAfter(Math.ceil(backoffMs(PAUSE, this.#failures, random)));
    // One failure is not reported, because every change of leader ends the open request.
    this.#report(answer.ok || this.#failures === 1 ? undefined : answer.failure);
    for (const item of answer.ok ? (JSON.parse(answer.value) as NewsItem[]) : []) take(asked[item.Position], item);
  }

  #report(problem: Failure | undefined): void {
    const isChange = (problem === undefined) !== (this.#problem === undefined);
    this.#problem = problem;
    if (isChange) for (const { shared } of this.#subscriptions.values()) shared.notify();
  }
}

function take(subscription: Subscription | undefined, item: NewsItem): void {
  if (!subscription) return;
  subscription.version = item.Version;
  subscription.shared.update(item.Error === undefined ? ok(item.Value) : err("denied", item.Error));
}
