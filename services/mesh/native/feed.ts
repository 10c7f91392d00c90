import { backoffMs, err, type Failure, ok, type TimerHandle } from "#core/base";
import { MESH_SUBJECTS_MAX, MESH_WATCH_BYTES_MAX } from "#core/model";
import { subjectKey, type SubjectName } from "#core/native-mesh";
import { type Followed, type NativePorts, SharedValue } from "./followed.ts";
import { firstRequest, type Listed, type NewsItem, SubjectList } from "./subject-list.ts";

const WAIT_MS = 60_000;
/** A request is aborted this long after its wait has expired, because the connection may have broken silently. */
const LATE_MS = 15_000;
/** The pause between two requests. It lets a series of changes arrive as one, and grows with each failure. */
const PAUSE = { firstMs: 50, longestMs: 5_000 };
/** Each subject counts as at least this many bytes, so a request within the size limit never has too many subjects. */
const SUBJECT_BYTES_MIN = MESH_WATCH_BYTES_MAX / MESH_SUBJECTS_MAX;
/** A placeholder for the version when the size of a subject is measured. It is longer than any real version. */
const LONG_VERSION = "v".repeat(32);
const NO_ROOM = err("too_large", "the proxies of this namespace need more data than one node can follow", {
  hint: "give its services fewer upstreams or subsets, or spread them over more nodes",
});

interface Subscription extends Listed {
  readonly shared: SharedValue<unknown>;
  /** The number of bytes that the subject counts towards the size of a request. */
  readonly bytes: number;
  /** The namespaces of the proxies that follow the subject. They may differ from the subject's own namespace. */
  readonly followers: Set<{ readonly namespace: string }>;
  version: string;
}

/**
 * Follows everything that the proxies of a node need with a single blocking request. The node tells the server which
 * versions it has, and the answer contains only the subjects that differ.
 */
export class Feed {
  readonly #ports: NativePorts;
  readonly #subscriptions = new Map<string, Subscription>();
  /** The bytes of all subscriptions. */
  #bytes = 0;
  #list: SubjectList<Subscription> | undefined;
  #request: AbortController | undefined;
  #timer: TimerHandle | undefined;
  #failures = 0;
  #problem: Failure | undefined;

  constructor(ports: NativePorts) {
    this.#ports = ports;
  }

  /** Follows a subject on behalf of a proxy in `namespace`. */
  follow<T>(subject: SubjectName, namespace: string, changed: () => void): Followed<T> {
    const key = subjectKey(subject);
    const known = this.#subscriptions.get(key);
    const subscription = known ?? this.#add(key, subject);
    // Ask at once for a new subject, and also for a refused one: the new follower may belong to a new allocation, which
    // may entitle the node to read it.
    if (!known || known.shared.problem) this.#askAfter(0);
    const followed = subscription.shared.follow(changed) as Followed<T>;
    const follower = { namespace };
    subscription.followers.add(follower);
    const leave = (): void => {
      subscription.followers.delete(follower);
      followed[Symbol.dispose]();
    };
    return { ...followed, problem: () => this.#problem ?? followed.problem(), [Symbol.dispose]: leave };
  }

  #add(key: string, subject: SubjectName): Subscription {
    const subscription: Subscription = subscriptionTo(subject, () => this.#drop(key, subscription));
    this.#subscriptions.set(key, subscription);
    this.#bytes += subscription.bytes;
    this.#list?.put(subscription);
    return subscription;
  }

  #drop(key: string, subscription: Subscription): void {
    this.#subscriptions.delete(key);
    this.#bytes -= subscription.bytes;
    this.#list?.remove(subscription);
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
    const { list, body } = this.#nextRequest();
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
    for (const [subscription, item] of answer.ok ? list.read(answer.value) : []) {
      list.put(subscription);
      take(subscription, item);
    }
  }

  /** Continues the list that the server knows if that is possible, and otherwise begins a new one. */
  #nextRequest(): { readonly list: SubjectList<Subscription>; readonly body: string } {
    const fits = this.#bytes <= MESH_WATCH_BYTES_MAX;
    const body = fits && this.#failures === 0 ? this.#list?.nextRequest() : undefined;
    if (this.#list && body) return { list: this.#list, body };
    const all = [...this.#subscriptions.values()];
    const asked = fits ? all : fitting(all);
    const list = new SubjectList(asked);
    // A list that leaves subjects out is not continued, so that they are asked for as soon as there is room.
    this.#list = fits ? list : undefined;
    return { list, body: firstRequest(asked) };
  }

  #report(problem: Failure | undefined): void {
    const isChange = (problem === undefined) !== (this.#problem === undefined);
    this.#problem = problem;
    if (isChange) for (const { shared } of this.#subscriptions.values()) shared.notify();
  }
}

function subscriptionTo(subject: SubjectName, release: () => void): Subscription {
  const alone = firstRequest([{ subject, version: LONG_VERSION }]);
  const bytes = Math.max(SUBJECT_BYTES_MIN, Buffer.byteLength(alone));
  return { subject, shared: new SharedValue(release), bytes, followers: new Set(), version: "" };
}

/**
 * Returns the subscriptions that fit into one request, and reports a problem to the followers of the others. The
 * servers refuse a request that is too large, so one job could otherwise cut off all proxies of the node. The subjects
 * of the namespaces that need the most bytes are left out first.
 */
function fitting(all: readonly Subscription[]): readonly Subscription[] {
  const used = new Map<string, number>();
  const ranked = all.map((subscription) => {
    const namespaces = [...new Set([...subscription.followers].map(({ namespace }) => namespace))];
    for (const each of namespaces) used.set(each, (used.get(each) ?? 0) + subscription.bytes);
    return { subscription, rank: Math.min(...namespaces.map((each) => used.get(each) ?? 0)) };
  });
  const chosen: Subscription[] = [];
  let room = MESH_WATCH_BYTES_MAX;
  for (const { subscription } of ranked.toSorted((left, right) => left.rank - right.rank)) {
    if (subscription.bytes > room) {
      leaveOut(subscription);
      continue;
    }
    room -= subscription.bytes;
    chosen.push(subscription);
  }
  return chosen;
}

function leaveOut(subscription: Subscription): void {
  if (subscription.version === "" && subscription.shared.problem) return;
  // Without a version, the subject is sent again as soon as there is room, which clears the problem.
  subscription.version = "";
  subscription.shared.update(NO_ROOM);
}

function take(subscription: Subscription, item: NewsItem): void {
  subscription.version = item.Version;
  if (item.Value !== undefined) subscription.shared.update(ok(item.Value));
  if (item.Error !== undefined) subscription.shared.update(err("denied", item.Error));
}
