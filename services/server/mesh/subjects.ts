import { createHash } from "node:crypto";
import type { MeshSubject } from "#core/model";
import { isSharedSubject, NodeRights, readSubject, subjectKey, type SubjectName } from "#core/native-mesh";
import { meshCopyKey, type WatchKey, watchKey } from "#core/store";
import type { MeshPorts } from "./ports.ts";

/** The size limit of the cache, in characters. Each subject counts as its length plus `OVERHEAD`. */
const CACHED_LENGTH_MAX = 64 * 1024 * 1024;
const OVERHEAD = 1024;
/** Once an answer exceeds this length, no more subjects are added. The node gets the rest with its next request. */
const ANSWER_LENGTH = 4 * 1024 * 1024;

interface Content {
  /** A hash of the content, which stays valid after a change of leader or a restore. */
  readonly version: string;
  /** The JSON members `Value` and `Error`, or one of them. */
  readonly member: string;
  readonly watch: readonly WatchKey[];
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
  #cachedLength = 0;

  constructor(ports: MeshPorts) {
    this.#ports = ports;
  }

  newsFor(nodeId: string, subjects: readonly MeshSubject[]): News {
    const rights = new NodeRights(this.#ports.store(), nodeId);
    return newsAbout(subjects, (subject) => {
      if (!rights.mayRead(subject))
        return failed(`no service of this node uses the namespace ${JSON.stringify(subject.namespace)}`);
      return subject.region ? this.#copyOf(subject) : this.#contentOf(subject);
    });
  }

  /** Like `newsFor`, but for the leader of another region. */
  newsForRegion(subjects: readonly MeshSubject[]): News {
    return newsAbout(subjects, (subject) =>
      isSharedSubject(subject)
        ? this.#contentOf({ ...subject, region: "" })
        : failed(`region ${this.#ports.region} does not share the topic ${subject.topic}; upgrade its servers`),
    );
  }

  /** While the first copy of a subject is on its way, the node is told nothing. */
  #copyOf(subject: MeshSubject): Content {
    const followed = this.#ports.follow(subject);
    const copy = this.#ports.store().mesh.copies.get(subject);
    const watch = [watchKey.row("mesh_copies", meshCopyKey(subject))];
    if (copy) return { version: copy.subject.version, member: membersOf(copy.json, copy.problem), watch };
    if (followed.ok) return { version: subject.version, member: "", watch };
    // The roots of a region arrive when it joins, which is the moment to ask again.
    const joining = watchKey.row("mesh_copies", "authority");
    const { message, hint } = followed.failure;
    return contentWith(membersOf("[]", [message, hint].filter(Boolean).join("; ")), [...watch, joining]);
  }

  #contentOf(subject: SubjectName): Content {
    const { store, region } = this.#ports;
    const key = subjectKey(subject);
    const cached = this.#cache.get(key);
    if (cached) return cached;
    const read = readSubject(store(), subject, region);
    if (!read.ok) return failed(read.failure.message);
    const content = contentWith(membersOf(read.value.value, read.value.problem), read.value.watch);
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

function newsAbout(subjects: readonly MeshSubject[], contentOf: (subject: MeshSubject) => Content): News {
  const items: string[] = [];
  const watch = new Set<WatchKey>();
  let length = 0;
  for (const [position, subject] of subjects.entries()) {
    if (length > ANSWER_LENGTH) break;
    const content = contentOf(subject);
    for (const key of content.watch) watch.add(key);
    if (content.version === subject.version) continue;
    items.push(`{"Position":${position},"Version":${JSON.stringify(content.version)},${content.member}}`);
    length += content.member.length;
  }
  return { items, watch: [...watch] };
}

function membersOf(json: string, problem: string | undefined): string {
  return problem ? `"Value":${json},"Error":${JSON.stringify(problem)}` : `"Value":${json}`;
}

function failed(message: string): Content {
  return contentWith(`"Error":${JSON.stringify(message)}`, []);
}

function contentWith(member: string, watch: readonly WatchKey[]): Content {
  return { version: createHash("sha256").update(member).digest("base64url").slice(0, 22), member, watch };
}
