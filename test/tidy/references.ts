import { posix } from "node:path";
import type { Finding } from "./finding.ts";
import type { Prose } from "./prose.ts";

/**
 * Matches the name of a source, which must precede a section number, as in `paper figure 3 and §5.4`. The source is a
 * published work or a document in the repository. docs/raft.md and docs/gossip.md introduce the papers.
 */
const publications = /(?:\bRFC \d+|\bpaper|\bthesis|\bSWIM|\bLifeguard|\b(?:19|20)\d\d|\.md)\b[^;]{0,30}$/i;

/** Matches references to documents that a reader of the repository does not have. */
const foreignDocuments = /\.\.\/shared\b|\bthe plan (?:names|says|asks|wants|demands)\b/gi;

const folders = "core|services|integrations|cli|bin|test|bench|docs|examples|\\.ci";
const pathInText = new RegExp(`(?<![\\w@./$#~{-])(?:${folders})/[\\w./*-]*[\\w*]`, "g");
const fileInText = /(?<![\w@./$#~{}:*-])[\w*][\w./*-]*\.(?:tsx?|cjs|md|svg|txt)\b(?![\w/-])/g;
const address = /\bhttps?:\/\/[^\s)>\]]+/g;
const markdownLink = /\]\(([^)\s]+)\)/g;

/** Everything that a reference may lead to: the tracked files, their folders, and the headings of documents. */
export class Places {
  readonly #paths = new Set<string>();
  /** The suffixes of all paths, so that `election.ts` is found as well as `core/raft/election.ts`. */
  readonly #ends = new Set<string>();
  readonly #anchors: ReadonlyMap<string, ReadonlySet<string>>;

  constructor(files: Iterable<string>, documents: ReadonlyMap<string, string>) {
    for (const file of files) {
      for (let path = file; path !== "."; path = posix.dirname(path)) this.#paths.add(path);
    }
    for (const path of this.#paths) {
      const names = path.split("/");
      for (let from = 0; from < names.length; from++) this.#ends.add(names.slice(from).join("/"));
    }
    this.#anchors = new Map([...documents].map(([path, text]) => [path, anchorsOf(text)]));
  }

  /**
   * Whether a reference exists. It may be a path, a path suffix, a built file, or the number of a decision. `*` and
   * names in capitals match any name.
   */
  has(reference: string): boolean {
    if (this.#ends.has(reference.replace(/\.js$/, ".ts"))) return true;
    const pattern = reference
      .replaceAll(".", "\\.")
      .replace(/^docs\/decisions\/\d{4}$/, "$&-*")
      .replaceAll(/\*+|(?<=\/)[A-Z]+(?=\/|\\\.ts|$)/g, "[^/]+");
    if (!pattern.includes("[^/]+")) return false;
    const whole = new RegExp(`^${pattern}$`);
    return [...this.#ends].some((path) => whole.test(path));
  }

  /** Whether a link in the document `from` leads to a file, and to a heading of it when it names one. */
  resolves(from: string, link: string): boolean {
    const [file, anchor] = link.split("#") as [string, string | undefined];
    const target = file === "" ? from : posix.join(posix.dirname(from), file).replace(/\/$/, "");
    if (!this.#paths.has(target)) return false;
    return anchor === undefined || this.#anchors.get(target)?.has(anchor) === true;
  }
}

/** Returns the anchors that GitHub gives to the headings of a document. */
function anchorsOf(text: string): Set<string> {
  return new Set(
    [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading]) =>
      (heading as string)
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

/** Refuses references to files that do not exist, and to documents that a reader of the repository cannot open. */
export function checkReferences(prose: Prose, places: Places): Finding[] {
  const text = blank(prose.text, address);
  const problems = [...foreignIn(text), ...(prose.isDocument ? deadLinksIn(prose.path, text, places) : [])];
  const withoutLinks = prose.isDocument ? blank(text, markdownLink) : text;
  return [...problems, ...lostPathsIn(withoutLinks, places)].map(([offset, message]) => ({
    rule: "reference",
    path: prose.path,
    line: prose.lineAt(offset),
    message,
  }));
}

/** The offset of a reference in its text, and what is wrong with it. */
type Problem = readonly [offset: number, message: string];

function foreignIn(text: string): Problem[] {
  const named = [...text.matchAll(foreignDocuments)].map(({ 0: cited, index }): Problem => [index, `"${cited}"`]);
  const sections = [...text.matchAll(/§/g)]
    .filter(({ index }) => !publications.test(text.slice(Math.max(0, index - 50), index)))
    .map(({ index }): Problem => [index, "a section of an unknown document"]);
  return [...named, ...sections].map(([index, cited]) => [
    index,
    `${cited} is neither in the repository nor published; put what the reader needs into docs/reference`,
  ]);
}

function deadLinksIn(path: string, text: string, places: Places): Problem[] {
  return [...text.matchAll(markdownLink)]
    .filter(({ 1: link }) => !places.resolves(path, link as string))
    .map(({ 1: link, index }) => [index, `the link ${link} leads nowhere`]);
}

function lostPathsIn(text: string, places: Places): Problem[] {
  const named = [pathInText, fileInText].flatMap((form) => [...text.matchAll(form)]);
  return [...new Map(named.map(({ 0: path, index }) => [index, path]))]
    .filter(([, path]) => !places.has(path))
    .map(([index, path]) => [index, `${path} does not exist`]);
}

/** Replaces each match with spaces, so that offsets stay the same. */
function blank(text: string, pattern: RegExp): string {
  return text.replaceAll(pattern, (found) => " ".repeat(found.length));
}
