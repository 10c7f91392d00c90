import { createHash } from "node:crypto";
import type { Pass } from "#core/template";

interface LastChange {
  readonly timeMs: number;
  readonly reason: string;
}

/** The hashes of what a rendering was made from. */
interface Origin {
  readonly inputs: string;
  /** The variables of the task that were read. They are not part of `inputs`, which must match those of version 0.1.0. */
  readonly variables?: string | undefined;
}

interface Mark extends Origin {
  readonly output: string;
  /**
   * Holds the hash of the output in a stored mark while the task still has to be told of it. `output` is then empty, so
   * that version 0.1.0, which does not know this field, finds a change too.
   */
  readonly untoldOutput?: string;
  readonly change?: LastChange | undefined;
}

/** For each template, a hash of the inputs of its last rendering, a hash of the output, and its last change. */
export type TemplateMarks = Readonly<Record<string, Mark>>;

/**
 * Compares renderings with those of the previous agent. A template that contains the time or a random password has a
 * different result whenever it is rendered. Its file is kept as long as its inputs are the same, so that the task is
 * not restarted.
 */
export class TemplateHistory {
  readonly #earlier: TemplateMarks;
  #marks: TemplateMarks;
  /** The marks of the files on disk. They lag behind `#marks` until a rendering has been written. */
  readonly #written = new Map<string, Mark>();
  readonly #untold = new Set<string>();

  constructor(earlier: TemplateMarks) {
    for (const [id, { untoldOutput, ...mark }] of Object.entries(earlier)) {
      this.#written.set(id, { ...mark, output: untoldOutput ?? mark.output });
      if (untoldOutput !== undefined) this.#untold.add(id);
    }
    this.#earlier = earlier;
    this.#marks = Object.fromEntries(this.#written);
  }

  /** The marks from which the next agent learns what the files contain, and which of them are news to the task. */
  get marksToStore(): TemplateMarks {
    const stored = (id: string, mark: Mark): Mark =>
      this.#untold.has(id) ? { ...mark, output: "", untoldOutput: mark.output } : mark;
    return Object.fromEntries(Array.from(this.#written, ([id, mark]) => [id, stored(id, mark)]));
  }

  get hasUntold(): boolean {
    return this.#untold.size > 0;
  }

  get marks(): TemplateMarks {
    return this.#marks;
  }

  wasRendered(id: string): boolean {
    return this.#earlier[id] !== undefined;
  }

  hasChanged(id: string): boolean {
    // A file may have changed and changed back while another template waited for its first values.
    return this.wasRendered(id) && this.isUntold(id) && this.#earlier[id]?.output !== this.#marks[id]?.output;
  }

  noteWritten(id: string): void {
    const mark = this.#marks[id];
    if (mark === undefined) return;
    if (mark.output !== this.#written.get(id)?.output) this.#untold.add(id);
    this.#written.set(id, mark);
  }

  noteTold(isTold: (id: string) => boolean): void {
    for (const id of this.#untold) if (isTold(id)) this.#untold.delete(id);
  }

  isUntold(id: string): boolean {
    return this.#untold.has(id);
  }

  hasInputs(id: string, inputs: string): boolean {
    return this.#marks[id]?.inputs === inputs;
  }

  isLastOutput(id: string, content: string | undefined): boolean {
    return content !== undefined && hashOf(content) === this.#marks[id]?.output;
  }

  /**
   * Records a complete rendering. If neither the inputs nor the existing file have changed, the returned pass has the
   * content of that file in place of the new output. Without `existing`, the new output always counts.
   */
  note(id: string, origin: Origin, pass: Pass, existing: string | undefined, explain: () => LastChange): Pass {
    const mark = this.#marks[id];
    if (this.hasInputs(id, origin.inputs) && this.isLastOutput(id, existing)) {
      // Earlier versions did not record the variables. They are certain only if they give the same output again.
      if (mark && mark.variables === undefined && pass.output === existing)
        this.#marks = { ...this.#marks, [id]: { ...mark, ...origin } };
      return { ...pass, output: existing, writes: [] };
    }
    const output = hashOf(pass.output);
    this.#marks = {
      ...this.#marks,
      [id]: { ...origin, output, change: output === mark?.output ? mark.change : explain() },
    };
    return pass;
  }
}

export function hashOf(value: unknown): string {
  return digestOf(value).hash;
}

export function digestOf(value: unknown): { readonly hash: string; readonly length: number } {
  const text = JSON.stringify(value, (_, item: unknown) => (typeof item === "bigint" ? String(item) : item));
  return { hash: createHash("sha256").update(text).digest("base64"), length: text.length };
}
