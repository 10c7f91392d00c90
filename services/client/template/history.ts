import { createHash } from "node:crypto";
import type { Pass } from "#core/template";

interface LastChange {
  readonly timeMs: number;
  readonly reason: string;
}

/** The hashes of what a rendering was made from. */
interface Origin {
  readonly inputs: string;
  /** The Vault token, if the template names it. It is not part of `inputs`, which must match those of version 0.1.0. */
  readonly token?: string | undefined;
}

interface Mark extends Origin {
  readonly output: string;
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
  /** The marks at the latest time when the task had been told of all changes. */
  #told: TemplateMarks;

  constructor(earlier: TemplateMarks) {
    this.#earlier = earlier;
    this.#marks = earlier;
    this.#told = earlier;
  }

  get marks(): TemplateMarks {
    return this.#marks;
  }

  wasRendered(id: string): boolean {
    return this.#earlier[id] !== undefined;
  }

  hasChanged(id: string): boolean {
    return this.wasRendered(id) && this.#earlier[id]?.output !== this.#marks[id]?.output;
  }

  noteTold(): void {
    this.#told = this.#marks;
  }

  isUntold(id: string): boolean {
    return this.#told[id]?.output !== this.#marks[id]?.output;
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
    if (this.hasInputs(id, origin.inputs) && this.isLastOutput(id, existing))
      return { ...pass, output: existing, writes: [] };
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
