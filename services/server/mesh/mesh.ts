import { err, type Result } from "#core/base";
import type { Command } from "#core/fsm";
import { checkProposedSource, parseProposedEntry, type SourceChange } from "#core/native-mesh";
import { SerialQueues } from "#server/jobs";
import { Authority } from "./authority.ts";
import type { MeshPorts, Written } from "./ports.ts";
import { Sessions } from "./sessions.ts";
import { Subjects } from "./subjects.ts";

const NAMESPACE_WRITES_MAX = 64;
/** A write that takes longer than this is followed by a pause of the same length, up to `PAUSE_MS_MAX`. */
const QUICK_WRITE_MS = 100;
const PAUSE_MS_MAX = 1000;

/** The native service mesh of the region, as the HTTP API uses it. */
export class Mesh {
  readonly authority: Authority;
  readonly subjects: Subjects;
  readonly sessions: Sessions;
  readonly #ports: MeshPorts;
  readonly #writes = new SerialQueues(NAMESPACE_WRITES_MAX);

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
    return this.#ports.diskRefusal() ?? this.#write(namespace, { name: "meshEntryPut", payload });
  }

  deleteEntry(namespace: string, kind: string, name: string, checkIndex: number | null): Promise<Result<Written>> {
    return this.#write(namespace, { name: "meshEntryDelete", payload: { namespace, kind, name, checkIndex } });
  }

  /**
   * Changes an intention. Unlike `putEntry`, it works on a full disk, because an operator may have to deny calls
   * urgently.
   */
  async changeIntention(payload: SourceChange): Promise<Result<Written>> {
    const checked = checkProposedSource(this.#ports.store(), payload);
    if (!checked.ok) return checked;
    return this.#write(payload.namespace, { name: "meshIntentionChange", payload });
  }

  /**
   * Writes the changes of a namespace one at a time. Every server checks a change while it applies it, which can take a
   * third of a second, so many of them in succession would hold up the writes of everybody else.
   */
  async #write(namespace: string, command: Command): Promise<Result<Written>> {
    const { clock, timers, propose } = this.#ports;
    let startMs = 0;
    const write = (): Promise<Result<Written>> => {
      startMs = clock.monotonicMs();
      return propose(command);
    };
    const pause = async (): Promise<void> => {
      const tookMs = clock.monotonicMs() - startMs;
      if (tookMs > QUICK_WRITE_MS)
        await new Promise<void>((resolve) => timers.after(Math.min(tookMs, PAUSE_MS_MAX), resolve));
    };
    const message = `${NAMESPACE_WRITES_MAX} changes to the mesh of this namespace are waiting`;
    return this.#writes.run(namespace, write, pause) ?? err("too_many", message, { hint: "try again in a second" });
  }
}
