import { createHash } from "node:crypto";
import { messageWithHint } from "#core/base";
import type { MeshSubject } from "#core/model";
import { isSharedSubject, NodeRights, readSubject, subjectKey, type SubjectName } from "#core/native-mesh";
import { meshCopyKey, type WatchKey, watchKey } from "#core/store";
import type { MeshPorts } from "./ports.ts";
import { TimeShares } from "./shares.ts";

/** The size limit of the cache, in characters. Each subject counts as its length plus `OVERHEAD`. */
const CACHED_LENGTH_MAX = 64 * 1024 * 1024;
const OVERHEAD = 1024;
/** Once an answer exceeds this length, no more subjects are added. The node gets the rest with its next request. */
const ANSWER_LENGTH = 4 * 1024 * 1024;
/** A longer subject is refused, because the node would refuse the whole answer, with the news for other namespaces. */
const SUBJECT_LENGTH_MAX = 16 * 1024 * 1024;
/**
 * A session waits for at most this many keys for one subject, because its size limit does not count them. A subject
 * with more keys, such as a chain with many routes, is compared with each request instead.
 */
const RESTING_KEYS_MAX = 32;
const TOO_LONG = `a service has more than ${SUBJECT_LENGTH_MAX} characters of instances or routes; shorten its tags and metadata`;

interface Content {
  /** A hash of the content, which stays valid after a change of leader or a restore. */
  readonly version: string;
  /** The JSON members `Value` and `Error`, or one of them. */
  readonly member: string;
  readonly watch: readonly WatchKey[];
}

/** A subject in the list of a node, or of another region's leader. */
export interface Asked {
  readonly position: number;
  readonly subject: MeshSubject;
  /** Is called if the subject is up to date and stays so until one of the keys changes. The news then omit these keys. */
  readonly rest?: (keys: readonly WatchKey[]) => void;
}

/** A subject whose content differs from the node's. */
interface Item {
  readonly position: number;
  readonly namespace: string;
  readonly content: Content;
}

/** The subjects that a node has in an outdated version, and the watch keys that signal further changes. */
export interface News {
  readonly items: readonly string[];
  readonly watch: readonly WatchKey[];
}

/**
 * Tells nodes what has changed for their proxies. A subject is a piece of mesh data that a node watches. It is computed
 * once after each change and cached for all nodes.
 */
export class Subjects {
  readonly #ports: MeshPorts;
  readonly #cache = new Map<string, Content & { readonly forget: () => void }>();
  readonly #time: TimeShares;
  #cachedLength = 0;

  constructor(ports: MeshPorts) {
    this.#ports = ports;
    this.#time = new TimeShares(ports, (namespace) => ports.watches.wake(timeKey(namespace)));
  }

  newsFor(nodeId: string, subjects: readonly MeshSubject[]): News {
    return this.newsAbout(new NodeRights(this.#ports.store(), nodeId), numbered(subjects));
  }

  /** Like `newsFor`, but for a part of the node's list. */
  newsAbout(rights: NodeRights, asked: readonly Asked[]): News {
    return this.#compare(asked, (subject) => {
      if (!rights.mayRead(subject))
        return failed(`no service of this node uses the namespace ${JSON.stringify(subject.namespace)}`);
      return subject.region ? this.#copyOf(subject) : this.#contentOf(subject);
    });
  }

  /** Like `newsFor`, but for the leader of another region. */
  newsForRegion(subjects: readonly MeshSubject[]): News {
    return this.#compare(numbered(subjects), (subject) =>
      isSharedSubject(subject)
        ? this.#contentOf({ ...subject, region: "" })
        : failed(`region ${this.#ports.region} does not share the topic ${subject.topic}; upgrade its servers`),
    );
  }

  #compare(asked: readonly Asked[], contentOf: (subject: MeshSubject) => Content | undefined): News {
    const items: Item[] = [];
    // A node may list one subject thousands of times, and its keys must then be copied only once.
    const watches = new Set<readonly WatchKey[]>();
    // The first subject varies, so that a namespace that is short of time does not always miss the same ones.
    const first = this.#ports.random.below(asked.length || 1);
    for (let step = 0; step < asked.length; step++) {
      const { position, subject, rest } = asked[(first + step) % asked.length] as Asked;
      const { namespace } = subject;
      const content = contentOf(subject);
      if (content && content.version !== subject.version) items.push({ position, namespace, content });
      if (rest && content?.version === subject.version && mayRest(content)) rest(content.watch);
      else watches.add(content?.watch ?? [timeKey(namespace)]);
    }
    return { items: fitting(items).map(textOf), watch: [...new Set([...watches].flat())] };
  }

  /** Returns the copy of another region's subject. Until the first copy arrives, the subject counts as unchanged. */
  #copyOf(subject: MeshSubject): Content {
    const followed = this.#ports.follow(subject);
    const copy = this.#ports.store().mesh.copies.get(subject);
    const watch = [watchKey.row("mesh_copies", meshCopyKey(subject))];
    if (copy) return { version: copy.subject.version, member: membersOf(copy.json, copy.problem), watch };
    if (followed.ok) return { version: subject.version, member: "", watch };
    // The roots of a region arrive when it joins, which is the moment to ask again.
    const joining = watchKey.row("mesh_copies", "authority");
    return contentWith(membersOf("[]", messageWithHint(followed.failure)), [...watch, joining]);
  }

  /** Returns undefined if the subject must be computed, and its namespace has no time left for that. */
  #contentOf(subject: SubjectName): Content | undefined {
    const key = subjectKey(subject);
    return this.#cache.get(key) ?? this.#time.spend(subject.namespace, () => this.#compute(key, subject));
  }

  #compute(key: string, subject: SubjectName): Content {
    const read = readSubject(this.#ports.store(), subject, this.#ports.region);
    if (!read.ok) return failed(read.failure.message);
    const { value, problem, watch } = read.value;
    const content =
      value.length > SUBJECT_LENGTH_MAX ? failed(TOO_LONG, watch) : contentWith(membersOf(value, problem), watch);
    this.#remember(key, content);
    return content;
  }

  #remember(key: string, content: Content): void {
    const length = OVERHEAD + key.length + content.member.length;
    for (const oldest of this.#cache.values()) {
      if (this.#cachedLength + length <= CACHED_LENGTH_MAX) break;
      oldest.forget();
    }
    const leave = this.#ports.watches.park(content.watch, () => forget());
    const forget = (): void => {
      leave();
      this.#cache.delete(key);
      this.#cachedLength -= length;
    };
    this.#cache.set(key, { ...content, forget });
    this.#cachedLength += length;
  }
}

function numbered(subjects: readonly MeshSubject[]): Asked[] {
  return subjects.map((subject, position) => ({ position, subject }));
}

/** A refusal has no keys, so it is checked again with each request. */
function mayRest({ watch }: Content): boolean {
  return watch.length > 0 && watch.length <= RESTING_KEYS_MAX;
}

/** The key on which requests wait until a namespace has time again. */
function timeKey(namespace: string): WatchKey {
  return watchKey.row("mesh_entries", "time", namespace);
}

/** Returns the items that fit into one answer. The namespaces with the most news are cut short first. */
function fitting(items: readonly Item[]): Item[] {
  const lengths = new Map<string, number>();
  const ranked = items.map((item) => {
    const rank = (lengths.get(item.namespace) ?? 0) + item.content.member.length;
    lengths.set(item.namespace, rank);
    return { item, rank };
  });
  const chosen: Item[] = [];
  let length = 0;
  for (const { item } of ranked.toSorted((left, right) => left.rank - right.rank)) {
    if (length > ANSWER_LENGTH) break;
    chosen.push(item);
    length += item.content.member.length;
  }
  return chosen;
}

function textOf({ position, content }: Item): string {
  return `{"Position":${position},"Version":${JSON.stringify(content.version)},${content.member}}`;
}

function membersOf(json: string, problem: string | undefined): string {
  return problem ? `"Value":${json},"Error":${JSON.stringify(problem)}` : `"Value":${json}`;
}

function failed(message: string, watch: readonly WatchKey[] = []): Content {
  return contentWith(`"Error":${JSON.stringify(message)}`, watch);
}

function contentWith(member: string, watch: readonly WatchKey[]): Content {
  return { version: createHash("sha256").update(member).digest("base64url").slice(0, 22), member, watch };
}
