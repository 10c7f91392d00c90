import { createHash } from "node:crypto";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { fromOverview } from "./overview.ts";
import { NS_PER_MS, type Part, type Question } from "./survey.ts";

const REMEMBERED_BYTES_MAX = 32 * 1024 * 1024;
const REMEMBERED_ANSWER_BYTES_MAX = 1024 * 1024;
/** An estimate of the memory that an entry needs in addition to its answer. */
const ENTRY_BYTES = 1024;

interface Entry {
  readonly part: Part;
  readonly json: Buffer;
  readonly atMs: number;
}

type Ports = Pick<HttpPorts, "region" | "clock" | "overviews" | "state" | "yieldQueue">;

/** Finds the last known data of a region that is away, in its earlier answers or in its overview. */
export class LastKnown {
  readonly #ports: Ports;
  /** The entry that was used least recently comes first. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Replaces the remembered answer to a question. `part` is undefined if the region has refused to answer. */
  remember(question: Question, part: Part | undefined): void {
    if (question.region === this.#ports.region) return;
    const key = keyOf(question, this.#ports);
    this.#forget(key);
    const chunks = part?.chunks ?? [];
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    if (!part || bytes > REMEMBERED_ANSWER_BYTES_MAX) return;
    // The copy gets memory of its own, because a slice of a shared buffer would keep all of that buffer alive.
    const json = Buffer.alloc(bytes, Buffer.concat(chunks));
    const atMs = this.#ports.clock.monotonicMs() - (part.ageNs ?? 0) / NS_PER_MS;
    this.#add(key, { part: { ...part, chunks: [json] }, json, atMs });
  }

  async recall(question: Question): Promise<Part | undefined> {
    // Recall data only for a region that shares this region's rules, which an overview from it proves. Any other region
    // may have revoked the token without this one noticing.
    if (!this.#ports.overviews.get(question.region, "jobs")) return undefined;
    const [answer, overview] = [this.#answerTo(question), await fromOverview(question, this.#ports)];
    return answer && (answer.ageNs ?? 0) <= (overview?.ageNs ?? Infinity) ? answer : overview;
  }

  #answerTo(question: Question): Part | undefined {
    const key = keyOf(question, this.#ports);
    const entry = this.#entries.get(key);
    if (!entry || !isVisible(entry.json, question.request)) return undefined;
    this.#forget(key);
    this.#add(key, entry);
    return { ...entry.part, ageNs: Math.round(this.#ports.clock.monotonicMs() - entry.atMs) * NS_PER_MS };
  }

  #add(key: string, entry: Entry): void {
    this.#entries.set(key, entry);
    this.#bytes += entry.json.length + ENTRY_BYTES;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= REMEMBERED_BYTES_MAX) return;
      this.#forget(oldest);
    }
  }

  #forget(key: string): void {
    const entry = this.#entries.get(key);
    if (entry) this.#bytes -= entry.json.length + ENTRY_BYTES;
    this.#entries.delete(key);
  }
}

/**
 * Returns the cache key of a question. An answer belongs to one token and one version of its permissions. The key also
 * contains the index of the last restore, because version numbers can repeat after a restore.
 */
function keyOf({ region, url, request: { caller, body } }: Question, { state }: Ports): string {
  const asker = [caller.accessorId, caller.permissions.version, state.store().restoration.index];
  return createHash("sha256")
    .update(JSON.stringify([asker, region, url, body]))
    .digest("base64");
}

/**
 * Whether the caller may see all namespaces in a remembered answer. The cache key does not guarantee that, because the
 * region may have answered before a stricter policy was replicated to it.
 */
function isVisible(json: Buffer, { sees }: ApiRequest): boolean {
  return !sees || [...json.toString().matchAll(/"Namespace":"([\w-]{1,128})"/g)].every(([, name = ""]) => sees(name));
}
