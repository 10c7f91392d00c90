import type { ProxyDefinition } from "#core/mesh";
import type { MeshSource, SourceObserver } from "#mesh/source";
import { Builds } from "./builds.ts";
import { Feed } from "./feed.ts";
import type { NativePorts } from "./followed.ts";
import { Leaves } from "./leaves.ts";
import { Reader, type ReaderPorts } from "./reader.ts";
import { nativeSnapshot } from "./snapshots.ts";

/** A node's connection to the native mesh. All its proxies share the subjects and the certificates. */
export class NativeMesh implements ReaderPorts {
  readonly feed: Feed;
  readonly leaves: Leaves;
  readonly parts: ReaderPorts["parts"] = new Map();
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

/** Rebuilds the snapshot of a proxy after each change. */
class ProxyWatch implements Disposable {
  readonly #mesh: NativeMesh;
  readonly #reader: Reader;
  readonly #proxy: ProxyDefinition;
  readonly #observer: SourceObserver;
  #state: "idle" | "due" | "disposed" = "idle";
  #reported: string | undefined;

  constructor(mesh: NativeMesh, namespace: string, proxy: ProxyDefinition, observer: SourceObserver) {
    this.#mesh = mesh;
    this.#reader = new Reader(mesh, namespace, () => this.#buildSoon());
    this.#proxy = proxy;
    this.#observer = observer;
    this.#buildSoon();
  }

  [Symbol.dispose](): void {
    this.#state = "disposed";
    this.#reader[Symbol.dispose]();
  }

  #buildSoon(): void {
    if (this.#state !== "idle") return;
    this.#state = "due";
    this.#mesh.builds.add(() => this.#state === "due" && this.#build());
  }

  #build(): void {
    this.#state = "idle";
    const snapshot = this.#reader.run((reader) => nativeSnapshot(this.#proxy, reader));
    const { problem } = this.#reader;
    if (problem && problem.message !== this.#reported) this.#observer.degraded(problem);
    if (!problem && this.#reported !== undefined) this.#observer.recovered();
    this.#reported = problem?.message;
    if (snapshot) this.#observer.changed(snapshot);
  }
}
