import type { Result } from "#core/base";
import { checkProposedSource, parseProposedEntry, type SourceChange } from "#core/native-mesh";
import { Authority } from "./authority.ts";
import type { MeshPorts, Written } from "./ports.ts";
import { Sessions } from "./sessions.ts";
import { Subjects } from "./subjects.ts";

/** The native service mesh of the region, as the HTTP API uses it. */
export class Mesh {
  readonly authority: Authority;
  readonly subjects: Subjects;
  readonly sessions: Sessions;
  readonly #ports: MeshPorts;

  constructor(ports: MeshPorts) {
    this.#ports = ports;
    this.authority = new Authority(ports);
    this.subjects = new Subjects(ports);
    this.sessions = new Sessions(ports, this.subjects);
  }

  async putEntry(namespace: string, text: string, checkIndex: number | null): Promise<Result<Written>> {
    const entry = parseProposedEntry(text, namespace);
    if (!entry.ok) return entry;
    const payload = { namespace, json: JSON.stringify(entry.value), checkIndex };
    return this.#ports.diskRefusal() ?? this.#ports.propose({ name: "meshEntryPut", payload });
  }

  deleteEntry(namespace: string, kind: string, name: string, checkIndex: number | null): Promise<Result<Written>> {
    return this.#ports.propose({ name: "meshEntryDelete", payload: { namespace, kind, name, checkIndex } });
  }

  /**
   * Changes an intention. Unlike `putEntry`, it works on a full disk, because an operator may have to deny calls
   * urgently.
   */
  async changeIntention(payload: SourceChange): Promise<Result<Written>> {
    const checked = checkProposedSource(this.#ports.store(), payload);
    if (!checked.ok) return checked;
    return this.#ports.propose({ name: "meshIntentionChange", payload });
  }
}
