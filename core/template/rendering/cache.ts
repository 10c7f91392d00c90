import type { Result } from "#core/base";
import { parseTemplate } from "../dialects/go.ts";
import { parseHandlebars } from "../dialects/handlebars.ts";
import type { ParsedTemplate } from "../dialects/template.ts";
import type { Dialect } from "../evaluation/function.ts";
import type { Delimiters } from "../syntax/lexer.ts";

/** The source of a template and everything else that parsing depends on. */
export interface TemplateText {
  readonly source: string;
  /** The name of the template in error messages. */
  readonly file: string;
  readonly dialect: Dialect;
  readonly delimiters: Delimiters;
}

const TEMPLATES_MAX = 500;
const CHARACTERS_MAX = 4 * 1024 * 1024;

/**
 * Caches parsed templates, so that they are not parsed again whenever their data changes. When the cache is full, the
 * least recently used templates are dropped. Templates that cannot be parsed are not stored.
 */
export class TemplateCache {
  readonly #templates = new Map<string, ParsedTemplate>();
  #characters = 0;
  #parses = 0;

  /** The number of times that a template was parsed. Tests use it to check that the cache works. */
  get parses(): number {
    return this.#parses;
  }

  get(text: TemplateText): Result<ParsedTemplate> {
    const key = JSON.stringify([text.dialect, text.file, text.delimiters.left, text.delimiters.right, text.source]);
    const known = this.#templates.get(key);
    if (known !== undefined) {
      this.#templates.delete(key);
      this.#templates.set(key, known);
      return { ok: true, value: known };
    }
    this.#parses += 1;
    const parsed =
      text.dialect === "handlebars" ? parseHandlebars(text.source, text) : parseTemplate(text.source, text);
    if (parsed.ok) this.#keep(key, parsed.value);
    return parsed;
  }

  #keep(key: string, template: ParsedTemplate): void {
    this.#templates.set(key, template);
    this.#characters += key.length;
    for (const oldest of this.#templates.keys()) {
      if (this.#templates.size <= TEMPLATES_MAX && this.#characters <= CHARACTERS_MAX) return;
      this.#templates.delete(oldest);
      this.#characters -= oldest.length;
    }
  }
}

/**
 * Returns the dialect of a template. It is Handlebars if the file extension says so, or if the source begins with
 * `{{!`, which is invalid in a Go template.
 */
export function dialectOf(file: string, source: string, leftDelimiter = "{{"): TemplateText["dialect"] {
  const beginsWithComment = leftDelimiter === "{{" && source.trimStart().startsWith("{{!");
  return beginsWithComment || /\.(hbs|handlebars)$/.test(file) ? "handlebars" : "go";
}
