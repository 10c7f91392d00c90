import { createHash } from "node:crypto";
import { type Answer, encodeAnswer, type Pass } from "#core/template";

/** For each template, the hashes of the values that it was last rendered from, and of the result. */
export type TemplateMarks = Readonly<Record<string, { readonly inputs: string; readonly output: string }>>;

/**
 * Compares renderings with those of the last agent. A template that contains the time or a random password has a different
 * result whenever it is rendered. Its file is kept as long as its inputs are the same, so that the task is not restarted.
 */
export class TemplateHistory {
  readonly #earlier: TemplateMarks;
  #marks: TemplateMarks;

  constructor(earlier: TemplateMarks) {
    this.#earlier = earlier;
    this.#marks = earlier;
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

  /** Notes a rendering. Returns it with the content of the existing file if that is still valid. */
  note(
    id: string,
    source: string,
    pass: Pass,
    answers: ReadonlyMap<string, Answer>,
    readFile: () => string | undefined,
  ): Pass {
    if (pass.output === undefined) return pass;
    const values = pass.used.flatMap(({ name }) => answers.get(name) ?? []).map(encodeAnswer);
    const inputs = hashOf([source, values]);
    const mark = this.#marks[id];
    const existing = mark?.inputs === inputs ? readFile() : undefined;
    if (existing !== undefined && hashOf(existing) === mark?.output) return { ...pass, output: existing, writes: [] };
    this.#marks = { ...this.#marks, [id]: { inputs, output: hashOf(pass.output) } };
    return pass;
  }
}

export function hashOf(value: unknown): string {
  const text = JSON.stringify(value, (_, item: unknown) => (typeof item === "bigint" ? String(item) : item));
  return createHash("sha256").update(text).digest("base64");
}
