/** docs/decisions/0238-the-server-remembers-what-a-node-follows.md describes the protocol. */
import { err, ok, type Result, uuidFrom } from "#core/base";
import { MESH_SUBJECTS_MAX, MESH_WATCH_BYTES_MAX, type MeshSubject, type MeshWatch } from "#core/model";
import { NodeRights } from "#core/native-mesh";
import { type WatchKey, watchKey } from "#core/store";
import type { MeshPorts } from "./ports.ts";
import type { Asked, News, Subjects } from "./subjects.ts";

/**
 * After this time, a node must list all its subjects again. That checks its rights again, and tells the leader which
 * copies from other regions are still in use.
 */
const SESSION_MS = 120_000;
/** The size limit of all sessions, in characters. Each subject counts as its length plus `OVERHEAD`. */
const SESSIONS_LENGTH_MAX = 256 * 1024 * 1024;
const OVERHEAD = 1024;
/** Every list that fits into one request also fits into a session. */
const SESSION_LENGTH_MAX = MESH_WATCH_BYTES_MAX + MESH_SUBJECTS_MAX * OVERHEAD;
const TOO_MANY = err("too_large", `a node can follow at most ${MESH_SUBJECTS_MAX} subjects`, {
  hint: "give its services fewer upstreams",
});

/** The current answer to a request. Unless it is new, the request may wait for the keys in `watch`. */
interface Answer {
  readonly json: string;
  readonly isNew: boolean;
  readonly watch: readonly WatchKey[];
}

/** An answer without a session makes the node list all its subjects again. */
const ENDED: Answer = { json: "[]", isNew: true, watch: [] };

/** Remembers the subjects of each node, so that the cost of a request depends only on what has changed. */
export class Sessions {
  readonly #ports: MeshPorts;
  readonly #subjects: Subjects;
  /** The session of each node, oldest first. */
  readonly #sessions = new Map<string, Session>();
  #length = 0;

  constructor(ports: MeshPorts, subjects: Subjects) {
    this.#ports = ports;
    this.#subjects = subjects;
  }

  /** Takes the request of a node, and returns a function that finds its answer. */
  ask(nodeId: string, request: MeshWatch): Result<() => Answer> {
    const subjects = request.subjects ?? [];
    if (subjects.length > MESH_SUBJECTS_MAX) return TOO_MANY;
    this.#endExpired(nodeId);
    if (request.session !== "") {
      const session = this.#continue(nodeId, request);
      return ok(() => (session ? this.#answerIn(session) : ENDED));
    }
    const session = request.sequence > 0 ? this.#open(nodeId, request.sequence, subjects) : undefined;
    return ok(() => (session ? this.#answerIn(session) : plainAnswer(this.#subjects.newsFor(nodeId, subjects))));
  }

  endAll(): void {
    for (const nodeId of this.#sessions.keys()) this.#end(nodeId);
  }

  /** Returns undefined if there is no room. The node is then served without a session. */
  #open(nodeId: string, sequence: number, subjects: readonly MeshSubject[]): Session | undefined {
    this.#end(nodeId);
    if (this.#length + subjects.reduce((sum, each) => sum + lengthOf(each), 0) > SESSIONS_LENGTH_MAX) return undefined;
    const session = new Session(nodeId, this.#ports);
    session.sequence = sequence;
    for (const [position, subject] of subjects.entries()) this.#length += session.put(position, subject);
    this.#sessions.set(nodeId, session);
    return session;
  }

  #continue(nodeId: string, { session: id, sequence, changes }: MeshWatch): Session | undefined {
    const session = this.#sessions.get(nodeId);
    // A request that the node has given up may arrive after a newer one, and must not undo it.
    if (session?.id !== id || sequence < session.sequence) return undefined;
    session.sequence = sequence;
    for (const { position, subject } of changes ?? []) {
      this.#length += session.put(position, subject);
      if (session.length <= SESSION_LENGTH_MAX && this.#length <= SESSIONS_LENGTH_MAX) continue;
      this.#end(nodeId);
      return undefined;
    }
    return session;
  }

  #answerIn(session: Session): Answer {
    if (this.#sessions.get(session.nodeId) !== session) return ENDED;
    const { json, isNew, watch } = plainAnswer(this.#subjects.newsAbout(session.rights(), [...session.due]));
    return { json: `{"Session":"${session.id}","News":${json}}`, isNew, watch: [session.key, ...watch] };
  }

  /**
   * Checks the session of the node that asks, and the oldest one, whose node may be gone. The sessions of a new leader
   * expire together, and ending them all at once would block the server.
   */
  #endExpired(asking: string): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const [oldest] = this.#sessions.values();
    for (const session of [oldest, this.#sessions.get(asking)])
      if (session && session.endMs <= nowMs) this.#end(session.nodeId);
  }

  #end(nodeId: string): void {
    const session = this.#sessions.get(nodeId);
    this.#sessions.delete(nodeId);
    this.#length -= session?.length ?? 0;
    session?.end();
  }
}

interface Entry extends Asked {
  /** Stops waiting for a change of the subject. */
  leave: (() => void) | undefined;
}

/** The subjects of one node, each in the version that the node has confirmed. */
class Session {
  readonly id: string;
  readonly nodeId: string;
  readonly endMs: number;
  /** Is woken when a subject becomes due, and when the session ends. */
  readonly key: WatchKey;
  /** The subjects that may differ from the node's. Sending one does not remove it, because an answer can get lost. */
  readonly due = new Set<Entry>();
  sequence = 0;
  length = 0;
  readonly #ports: MeshPorts;
  readonly #entries = new Map<number, Entry>();
  #rights: { readonly value: NodeRights; readonly leave: () => void } | undefined;

  constructor(nodeId: string, ports: MeshPorts) {
    this.id = uuidFrom(ports.random);
    this.nodeId = nodeId;
    this.endMs = ports.clock.monotonicMs() + SESSION_MS;
    this.key = watchKey.row("mesh_entries", "session", this.id);
    this.#ports = ports;
  }

  /** The rights follow from the node's allocations, so they are kept until one of those changes. */
  rights(): NodeRights {
    const { store, watches } = this.#ports;
    this.#rights ??= {
      value: new NodeRights(store(), this.nodeId),
      leave: watches.park([watchKey.allocsOfNode(this.nodeId)], () => (this.#rights = undefined)),
    };
    return this.#rights.value;
  }

  /** Sets or removes the subject at a position, and returns by how much the length of the session has grown. */
  put(position: number, subject: MeshSubject | null): number {
    const before = this.length;
    this.#remove(position);
    if (subject) this.#add(position, subject);
    return this.length - before;
  }

  end(): void {
    for (const position of this.#entries.keys()) this.#remove(position);
    this.#rights?.leave();
    this.#ports.watches.wake(this.key);
  }

  #add(position: number, subject: MeshSubject): void {
    const entry: Entry = { position, subject, rest: (keys) => this.#rest(entry, keys), leave: undefined };
    this.#entries.set(position, entry);
    this.due.add(entry);
    this.length += lengthOf(subject);
  }

  #remove(position: number): void {
    const entry = this.#entries.get(position);
    if (!entry) return;
    entry.leave?.();
    this.#entries.delete(position);
    this.due.delete(entry);
    this.length -= lengthOf(entry.subject);
  }

  #rest(entry: Entry, keys: readonly WatchKey[]): void {
    const { watches } = this.#ports;
    this.due.delete(entry);
    entry.leave = watches.park(keys, () => {
      this.due.add(entry);
      watches.wake(this.key);
    });
  }
}

function plainAnswer({ items, watch }: News): Answer {
  return { json: `[${items.join(",")}]`, isNew: items.length > 0, watch };
}

function lengthOf({ topic, namespace, name, detail, version, region }: MeshSubject): number {
  return OVERHEAD + topic.length + namespace.length + name.length + detail.length + version.length + region.length;
}
