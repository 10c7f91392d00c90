/** docs/decisions/0238-the-server-remembers-what-a-node-follows.md describes the protocol. */
import { MESH_SUBJECTS_MAX, MESH_WATCH_BYTES_MAX, type MeshSubject, MeshWatch } from "#core/model";
import type { SubjectName } from "#core/native-mesh";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";

/**
 * A server without sessions sees only this subject in a request with changes. It answers at once, because the node has
 * no version of the subject. With an empty list, it would keep the node waiting.
 */
const PROBE: MeshSubject = { topic: "roots", namespace: "", name: "", detail: "", region: "", version: "" };

export interface Listed {
  readonly subject: SubjectName;
  readonly version: string;
}

export interface NewsItem {
  readonly Position: number;
  readonly Version: string;
  readonly Value?: unknown;
  readonly Error?: string;
}

/** A server that has no session for the node answers with a plain list. */
type Answer = NewsItem[] | { readonly Session: string; readonly News: NewsItem[] };

/** The subjects that a node has listed for a server. While the server remembers them, only changes are sent. */
export class SubjectList<T extends Listed> {
  /** A subject keeps its position as long as the list lasts, so a removed one leaves a gap. */
  readonly #listed: (T | undefined)[];
  readonly #positions: Map<T, number>;
  /** The changed positions that the server may not know yet, each with the first request that reports the change. */
  readonly #unconfirmed = new Map<number, number>();
  #session = "";
  #sequence = 1;

  constructor(listed: readonly T[]) {
    this.#listed = [...listed];
    this.#positions = new Map(listed.map((each, position) => [each, position]));
  }

  /** Adds a subject, or notes that its version has changed. */
  put(listed: T): void {
    const position = this.#positions.get(listed) ?? this.#listed.push(listed) - 1;
    this.#positions.set(listed, position);
    this.#unconfirmed.set(position, this.#sequence + 1);
  }

  remove(listed: T): void {
    const position = this.#positions.get(listed);
    if (position === undefined) return;
    this.#positions.delete(listed);
    this.#listed[position] = undefined;
    this.#unconfirmed.set(position, this.#sequence + 1);
  }

  /** Returns the request that follows the first one, or undefined if the node must begin a new list. */
  nextRequest(): string | undefined {
    if (this.#session === "" || this.#listed.length > MESH_SUBJECTS_MAX) return undefined;
    const changes = [...this.#unconfirmed.keys()].map((position) => {
      const listed = this.#listed[position];
      return { position, subject: listed ? versioned(listed) : null };
    });
    const request = { subjects: [PROBE], session: this.#session, sequence: ++this.#sequence, changes };
    const body = encodeJson(MeshWatch, request);
    return Buffer.byteLength(body) <= MESH_WATCH_BYTES_MAX ? body : undefined;
  }

  /** Reads the answer to the latest request, and returns the news about the subjects that are still listed. */
  read(text: string): [T, NewsItem][] {
    const answer = JSON.parse(text) as Answer;
    const hasEnded = Array.isArray(answer) && this.#session !== "";
    const { Session: session, News: news } = Array.isArray(answer) ? { Session: "", News: answer } : answer;
    this.#session = session;
    if (hasEnded) return [];
    for (const [position, sequence] of this.#unconfirmed)
      if (sequence <= this.#sequence) this.#unconfirmed.delete(position);
    return news.flatMap((item) => {
      const listed = this.#listed[item.Position];
      return listed ? [[listed, item]] : [];
    });
  }
}

/** Returns the request that begins a list. */
export function firstRequest(listed: readonly Listed[]): string {
  return encodeJson(MeshWatch, empty(MeshWatch, { subjects: listed.map(versioned), sequence: 1 }));
}

function versioned({ subject, version }: Listed): MeshSubject {
  return { region: "", ...subject, version };
}
