/** The contents of the pages, keyed by their paths below docs/reference. */
export type Pages = Map<string, string>;

/** A short description, and the default value if that cannot be derived from the code. */
export type Meaning = string | readonly [meaning: string, byDefault: string];
export type Meanings = Readonly<Record<string, Meaning>>;

export const code = (text: string): string => `\`${text}\``;

/** Joins the parts of a page. Empty parts are left out. */
export function page(title: string, ...parts: readonly string[]): string {
  const all = [
    "<!-- `npm run docs` has generated this page. Change the tables in the code instead. -->",
    `# ${title}`,
    ...parts,
  ];
  return `${all.filter((part) => part !== "").join("\n\n")}\n`;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |`;
  return rows.length === 0 ? "" : [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}

/** Returns a heading with its content, or nothing if there is no content. */
export function section(heading: string, content: string): string {
  return content === "" ? "" : `## ${heading}\n\n${content}`;
}

/** Escapes the characters that Markdown would interpret, except in backquotes. */
export function plain(text: string): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, (found) => (found.length === 1 ? `\\${found}` : found));
}

export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;
}

/** Looks up descriptions, and tracks which are missing and which are unused. */
export class Glossary {
  readonly #file: string;
  readonly #meanings: Meanings;
  readonly #asked = new Set<string>();

  /** The meanings are grouped by block. The key `""` has the meaning of the block itself. */
  constructor(file: string, blocks: Readonly<Record<string, Meanings>>) {
    this.#file = file;
    this.#meanings = Object.fromEntries(
      Object.entries(blocks).flatMap(([block, keys]) =>
        Object.entries(keys).map(([key, meaning]) => [[block, key].filter(Boolean).join("."), meaning]),
      ),
    );
  }

  of(path: string): readonly [meaning: string, byDefault?: string] {
    this.#asked.add(path);
    const meaning = this.#meanings[path] ?? "";
    return typeof meaning === "string" ? [meaning] : meaning;
  }

  /** Throws unless the meanings and the table in the code have the same entries. */
  checkComplete(): void {
    const missing = [...this.#asked].filter((path) => !Object.hasOwn(this.#meanings, path));
    const unused = Object.keys(this.#meanings).filter((path) => !this.#asked.has(path));
    if (missing.length + unused.length > 0)
      throw new Error(`${this.#file}: add [${missing.join(", ")}] and remove [${unused.join(", ")}]`);
  }
}
