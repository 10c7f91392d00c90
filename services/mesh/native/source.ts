import type { ProxyDefinition } from "#core/mesh";
import type { MeshTopic } from "#core/model";
import { subjectKey, type SubjectName } from "#core/native-mesh";
import type { MeshSource, SourceObserver } from "#mesh/source";
import { Builds } from "./builds.ts";
import { Feed } from "./feed.ts";
import type { Followed, NativePorts } from "./followed.ts";
import { Leaves } from "./leaves.ts";
import { type Contents, type MeshReader, nativeSnapshot } from "./snapshots.ts";

/** A node's connection to the native mesh. All its proxies share the subjects and the certificates. */
export class NativeMesh {
  readonly feed: Feed;
  readonly leaves: Leaves;
  readonly builds: Builds;
  readonly region: string;

  constructor(ports: NativePorts) {
    this.feed = new Feed(ports);
    this.leaves = new Leaves(ports, this.feed);
    this.builds = new Builds(ports);
    this.region = ports.region;
  }

  /** Returns the source for the proxies of a namespace. */
  sourceFor(namespace: string): MeshSource {
    return { watch: (proxy, observer) => new ProxyWatch(this, namespace, proxy, observer) };
  }
}

/** Rebuilds the snapshot of a proxy after each change, and follows exactly the values that the last build has read. */
class ProxyWatch implements MeshReader, Disposable {
  readonly namespace: string;
  readonly region: string;
  readonly #mesh: NativeMesh;
  readonly #proxy: ProxyDefinition;
  readonly #observer: SourceObserver;
  #followed = new Map<string, Followed<unknown>>();
  #unread = new Map<string, Followed<unknown>>();
  #state: "idle" | "due" | "disposed" = "idle";
  #reported: string | undefined;

  constructor(mesh: NativeMesh, namespace: string, proxy: ProxyDefinition, observer: SourceObserver) {
    this.namespace = namespace;
    this.region = mesh.region;
    this.#mesh = mesh;
    this.#proxy = proxy;
    this.#observer = observer;
    this.#buildSoon();
  }

  read<T extends MeshTopic>(subject: SubjectName & { readonly topic: T }): Contents[T] | undefined {
    return this.#valueOf(subjectKey(subject), () =>
      this.#mesh.feed.follow<Contents[T]>(subject, this.namespace, () => this.#buildSoon()),
    );
  }

  leaf(service: string) {
    return this.#valueOf(`leaf ${service}`, () =>
      this.#mesh.leaves.follow(this.namespace, service, () => this.#buildSoon()),
    );
  }

  [Symbol.dispose](): void {
    this.#state = "disposed";
    for (const followed of this.#followed.values()) followed[Symbol.dispose]();
  }

  #valueOf<T>(key: string, follow: () => Followed<T>): T | undefined {
    const followed = this.#followed.get(key) ?? this.#unread.get(key) ?? follow();
    this.#unread.delete(key);
    this.#followed.set(key, followed);
    return followed.value() as T | undefined;
  }

  #buildSoon(): void {
    if (this.#state !== "idle") return;
    this.#state = "due";
    this.#mesh.builds.add(() => this.#state === "due" && this.#build());
  }

  #build(): void {
    this.#state = "idle";
    [this.#unread, this.#followed] = [this.#followed, new Map()];
    const snapshot = nativeSnapshot(this.#proxy, this);
    for (const followed of this.#unread.values()) followed[Symbol.dispose]();
    this.#unread.clear();
    const [problem] = [...this.#followed.values()].flatMap((followed) => followed.problem() ?? []);
    if (problem && problem.message !== this.#reported) this.#observer.degraded(problem);
    if (!problem && this.#reported !== undefined) this.#observer.recovered();
    this.#reported = problem?.message;
    if (snapshot) this.#observer.changed(snapshot);
  }
}
