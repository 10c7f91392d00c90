import type { Failure } from "#core/base";
import type { SidecarDefinition, UpstreamOption } from "#core/mesh";
import type { MeshTopic } from "#core/model";
import { subjectKey, type SubjectName } from "#core/native-mesh";
import type { Caller } from "#mesh/source";
import type { Feed } from "./feed.ts";
import { type Followed, SharedValue } from "./followed.ts";
import type { Leaves } from "./leaves.ts";
import { type Contents, type MeshReader, nativeInbound, nativeOutbound, nativeUpstream } from "./snapshots.ts";

/** The things that all readers of a node share. */
export interface ReaderPorts {
  readonly feed: Feed;
  readonly leaves: Leaves;
  readonly parts: Map<string, Part<unknown>>;
  readonly region: string;
}

/** Follows exactly the values that the last build has read, and calls `changed` when one of them changes. */
export class Reader implements MeshReader, Disposable {
  readonly namespace: string;
  readonly region: string;
  /** The first problem of the values that the last build has read. */
  problem: Failure | undefined;
  readonly #ports: ReaderPorts;
  readonly #changed: () => void;
  readonly #values = new Map<string | object, { readonly followed: Followed<unknown>; isRead: boolean }>();

  constructor(ports: ReaderPorts, namespace: string, changed: () => void) {
    this.namespace = namespace;
    this.region = ports.region;
    this.#ports = ports;
    this.#changed = changed;
  }

  run<T>(build: (reader: MeshReader) => T): T {
    this.problem = undefined;
    const result = build(this);
    for (const [key, value] of this.#values) {
      if (!value.isRead) {
        value.followed[Symbol.dispose]();
        this.#values.delete(key);
      }
      value.isRead = false;
    }
    return result;
  }

  read<T extends MeshTopic>(subject: SubjectName & { readonly topic: T }): Contents[T] | undefined {
    return this.#valueOf(subjectKey(subject), () =>
      this.#ports.feed.follow<Contents[T]>(subject, this.namespace, this.#changed),
    );
  }

  leaf(service: string) {
    return this.#valueOf(`leaf ${service}`, () => this.#ports.leaves.follow(this.namespace, service, this.#changed));
  }

  inbound(proxy: SidecarDefinition) {
    return this.#valueOf(proxy, () =>
      new Part(this.#ports, this.namespace, (reader) => nativeInbound(proxy, reader)).follow(this.#changed),
    );
  }

  outbound(caller: Caller) {
    const { service, upstreams, outboundPort } = caller;
    return this.#valueOf(upstreams, () =>
      this.#followShared(["outbound", service, upstreams, outboundPort], (reader) => nativeOutbound(caller, reader)),
    );
  }

  upstream(caller: string | undefined, option: UpstreamOption) {
    const input = ["upstream", caller, option];
    // A later build may pass the same option with or without a caller, so these two cases need different keys.
    return this.#valueOf(caller === undefined ? option : JSON.stringify(input), () =>
      this.#followShared(input, (reader) => nativeUpstream(caller, option, reader)),
    );
  }

  [Symbol.dispose](): void {
    for (const { followed } of this.#values.values()) followed[Symbol.dispose]();
  }

  /** Follows a part together with all readers of the namespace that build it from the same input. */
  #followShared<T>(input: readonly unknown[], build: (reader: MeshReader) => T): Followed<T> {
    const { parts } = this.#ports;
    const key = JSON.stringify([this.namespace, input]);
    const known = parts.get(key) as Part<T> | undefined;
    // A part with a problem is not shared, because the feed asks for a refused subject again when it gets a new follower.
    if (known && !known.problem()) return known.follow(this.#changed);
    const release = (): void => void (parts.get(key) === part && parts.delete(key));
    const part: Part<T> = new Part(this.#ports, this.namespace, build, release);
    parts.set(key, part);
    return part.follow(this.#changed);
  }

  #valueOf<T>(key: string | object, follow: () => Followed<T>): T | undefined {
    let value = this.#values.get(key);
    if (!value) this.#values.set(key, (value = { followed: follow(), isRead: true }));
    value.isRead = true;
    this.problem ??= value.followed.problem();
    return value.followed.value() as T | undefined;
  }
}

/** A part of a snapshot. It stays the same object until one of the values from which it was built changes. */
export class Part<T> {
  readonly #reader: Reader;
  readonly #shared: SharedValue<T>;
  readonly #build: (reader: MeshReader) => T;
  #isStale = true;

  /** `release` is called when the last follower has left. */
  constructor(ports: ReaderPorts, namespace: string, build: (reader: MeshReader) => T, release?: () => void) {
    this.#build = build;
    this.#reader = new Reader(ports, namespace, () => {
      if (this.#isStale) return;
      this.#isStale = true;
      this.#shared.notify();
    });
    this.#shared = new SharedValue(() => {
      this.#reader[Symbol.dispose]();
      release?.();
    });
  }

  follow(changed: () => void): Followed<T> {
    return { ...this.#shared.follow(changed), value: () => this.#current().value, problem: () => this.problem() };
  }

  problem(): Failure | undefined {
    return this.#current().problem;
  }

  #current(): SharedValue<T> {
    if (!this.#isStale) return this.#shared;
    this.#isStale = false;
    this.#shared.value = this.#reader.run(this.#build);
    this.#shared.problem = this.#reader.problem;
    return this.#shared;
  }
}
