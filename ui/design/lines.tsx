import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useVisibleRows } from "./hooks.ts";

/** This must equal the height of a line in data.css. */
const LINE_HEIGHT = 20;
const LINE_LENGTH_MAX = 10_000;
const MARKS_PER_LINE_MAX = 50;
/** Matches the escape sequences of terminals, control characters, and characters that reorder text. */
const UNPRINTABLE = /\p{Cc}(?<![\t\r])\[[\d;?]{0,40}[A-Za-z]|(?!\t)\p{Cc}|\p{Bidi_Control}/gu;

export interface Line {
  readonly number: number;
  readonly prefix: string;
  readonly text: string;
  readonly isError?: boolean;
}

/** Makes a line from a task safe to show, so that it cannot disguise itself or its neighbours. */
export function printable(text: string): string {
  const shown = text.slice(0, LINE_LENGTH_MAX).replace(UNPRINTABLE, "");
  return text.length > LINE_LENGTH_MAX ? `${shown}…` : shown;
}

interface LinesProps {
  readonly label: string;
  readonly lines: readonly Line[];
  readonly highlight?: string;
  /** If this is true, the view stays at the end. `follow` is called when the user scrolls away from it, or back. */
  readonly isFollowing?: boolean;
  readonly follow?: (isFollowing: boolean) => void;
}

/** Shows any number of lines, of which only the visible ones are rendered. */
export function Lines({ label, lines, highlight = "", isFollowing, follow }: LinesProps) {
  const [frame, list] = [useRef<HTMLDivElement>(null), useRef<HTMLDivElement>(null)];
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (!isFollowing || !frame.current) return;
    frame.current.scrollTop = frame.current.scrollHeight;
    lastTop.current = frame.current.scrollTop;
  }, [lines, isFollowing]);
  const [first, end] = useVisibleRows(list, lines.length, LINE_HEIGHT);
  const scrolled = ({ scrollTop, scrollHeight, clientHeight }: HTMLElement): void => {
    if (scrollTop !== lastTop.current) follow?.(scrollHeight - scrollTop - clientHeight < LINE_HEIGHT);
    lastTop.current = scrollTop;
  };
  return (
    <div
      ref={frame}
      class="lines mono"
      role="log"
      aria-live="off"
      aria-label={label}
      tabIndex={0}
      onScroll={(event) => scrolled(event.currentTarget)}
    >
      <div ref={list} style={{ height: `${lines.length * LINE_HEIGHT}px`, paddingTop: `${first * LINE_HEIGHT}px` }}>
        {lines.slice(first, end).map(({ number, prefix, text, isError }) => (
          <div key={number} class={isError ? "line bad" : "line"}>
            <span class="muted">{prefix}</span>
            {marked(text, highlight)}
          </div>
        ))}
      </div>
    </div>
  );
}

function marked(text: string, search: string): ComponentChildren {
  if (search === "") return text;
  const [lower, wanted, parts] = [text.toLowerCase(), search.toLowerCase(), [] as ComponentChildren[]];
  let from = 0;
  for (
    let at = lower.indexOf(wanted);
    at >= 0 && parts.length < 2 * MARKS_PER_LINE_MAX;
    at = lower.indexOf(wanted, from)
  ) {
    parts.push(text.slice(from, at), <mark>{text.slice(at, at + wanted.length)}</mark>);
    from = at + wanted.length;
  }
  return [...parts, text.slice(from)];
}
