import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching, HighlightStyle, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { Compartment, EditorState } from "@codemirror/state";
import { EditorView, highlightActiveLine, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import type { Diagnostic } from "#core/hcl";
import { metaOf } from "../state/app.ts";

/** The first pattern that matches gives a word its colour. The real parser finds the mistakes. */
const TOKENS: readonly (readonly [RegExp, string | null])[] = [
  [/^(?:#|\/\/).*/, "comment"],
  [/^"(?:[^"\\]|\\.)*"?/, "string"],
  [/^(?:\d[\d.]*|true|false|null)\b/, "number"],
  [/^[\w-]+(?= +["{])/, "keyword"],
  [/^[\w-]+/, null],
];

const language = StreamLanguage.define<{ heredocEnd: string }>({
  startState: () => ({ heredocEnd: "" }),
  token(stream, state) {
    if (state.heredocEnd !== "") {
      if (stream.string.trim() === state.heredocEnd) state.heredocEnd = "";
      stream.skipToEnd();
      return "string";
    }
    state.heredocEnd = (stream.match(/^<<-?(\w+)/) as RegExpMatchArray | null)?.[1] ?? "";
    const found =
      state.heredocEnd === "" ? TOKENS.find(([pattern]) => stream.match(pattern)) : ([null, "string"] as const);
    if (!found) stream.next();
    return found?.[1] ?? null;
  },
});

const colours = HighlightStyle.define([
  { tag: tags.comment, color: "var(--muted)" },
  { tag: tags.string, color: "var(--good)" },
  { tag: tags.number, color: "var(--violet)" },
  { tag: tags.keyword, color: "var(--accent)" },
]);

const theme = EditorView.theme({
  "&": { height: "100%" },
  "&.cm-focused": { outline: "none", boxShadow: "inset 2px 0 var(--accent)" },
  ".cm-scroller": { font: "var(--text-small)/1.7 var(--mono)" },
  ".cm-content": { padding: "var(--space-3) 0", caretColor: "var(--text)" },
  ".cm-gutters": { padding: "0 var(--space-2)", border: "none", background: "none", color: "var(--muted)" },
  ".cm-activeLine": { backgroundColor: "color-mix(in srgb, var(--accent) 6%, transparent)" },
  ".cm-tooltip": { borderColor: "var(--line-strong)", backgroundColor: "var(--surface)" },
});

const permission = new Compartment();

interface CodeInputProps {
  readonly initial: string;
  readonly isReadOnly: boolean;
  readonly diagnostics: readonly Diagnostic[];
  /** The cursor moves to the offset whenever this object is replaced. */
  readonly cursor: { readonly offset: number } | undefined;
  readonly change: (text: string) => void;
}

/** Edits a job file. The Tab key leaves the editor, as it does everywhere else. */
export function CodeInput({ initial, isReadOnly, diagnostics, cursor, change }: CodeInputProps) {
  const [frame, view] = [useRef<HTMLDivElement>(null), useRef<EditorView | undefined>(undefined)];
  useLayoutEffect(() => {
    const extensions = [
      [
        lineNumbers(),
        history(),
        highlightActiveLine(),
        bracketMatching(),
        keymap.of([...defaultKeymap, ...historyKeymap]),
      ],
      [language, syntaxHighlighting(colours), theme, EditorView.lineWrapping, permission.of([])],
      EditorView.cspNonce.of(metaOf("style-nonce")),
      EditorView.contentAttributes.of({ "aria-label": "Job file", tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && change(state.doc.toString())),
    ];
    view.current = new EditorView({ doc: initial, extensions, parent: frame.current as HTMLElement });
    return () => view.current?.destroy();
  }, []);
  // The editor may appear before the agent has said what the user may do.
  useLayoutEffect(() => {
    view.current?.dispatch({ effects: permission.reconfigure(EditorState.readOnly.of(isReadOnly)) });
  }, [isReadOnly]);
  const within = (offset: number): number => Math.min(offset, view.current?.state.doc.length ?? 0);
  useEffect(() => {
    const marks = diagnostics.flatMap(({ range, severity, summary, detail }) =>
      range
        ? { from: within(range.start.offset), to: within(range.end.offset), severity, message: `${summary}. ${detail}` }
        : [],
    );
    view.current?.dispatch(setDiagnostics(view.current.state, marks));
  }, [diagnostics]);
  useEffect(() => {
    if (!cursor) return;
    view.current?.dispatch({ selection: { anchor: within(cursor.offset) }, scrollIntoView: true });
    view.current?.focus();
  }, [cursor]);
  return <div ref={frame} class="editor" />;
}
