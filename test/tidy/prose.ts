import { lineAt, type SourceFile } from "./finding.ts";

/** A piece of prose: a document, or one comment of a source file. */
export interface Prose {
  readonly path: string;
  readonly text: string;
  readonly isDocument: boolean;
  /** Whether this is a doc comment. */
  readonly isDoc: boolean;
  /** Converts an offset in `text` to a line number in the file. */
  lineAt(offset: number): number;
}

export function documentProse(path: string, text: string): Prose {
  return { path, text, isDocument: true, isDoc: false, lineAt: (offset) => lineAt(text, offset) };
}

export function commentProse(file: SourceFile): Prose[] {
  return file.parsed.comments.map(({ text, start, isDoc }) => ({
    path: file.path,
    text,
    isDocument: false,
    isDoc,
    lineAt: (offset) => lineAt(file.text, start) + lineAt(text, offset) - 1,
  }));
}
