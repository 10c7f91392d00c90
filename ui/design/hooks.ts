import { useLayoutEffect, useState } from "preact/hooks";

type ElementRef = { readonly current: Element | null };

/** Rows exist up to this distance above and below the window, so that scrolling and the Tab key find them. */
const SPARE_PIXELS = 220;

/** Returns the range of rows that are in the window or near it. `list` must have the height of all rows together. */
export function useVisibleRows(list: ElementRef, count: number, rowHeight: number): readonly [number, number] {
  const [[first, length], setRange] = useState([0, Math.ceil(innerHeight / rowHeight)]);
  useLayoutEffect(() => {
    const spare = Math.ceil(SPARE_PIXELS / rowHeight);
    const measure = (): void => {
      const above = Math.floor(-(list.current?.getBoundingClientRect().top ?? 0) / rowHeight);
      const next = [Math.max(0, above - spare), Math.ceil(innerHeight / rowHeight) + 2 * spare] as const;
      setRange((known) => (known[0] === next[0] && known[1] === next[1] ? known : [...next]));
    };
    const listening = new AbortController();
    for (const type of ["scroll", "resize"])
      addEventListener(type, measure, { capture: true, signal: listening.signal });
    measure();
    return () => listening.abort();
  }, [count]);
  const start = Math.max(0, Math.min(first, count - length));
  return [start, Math.min(count, start + length)];
}

export function useWidth(element: ElementRef): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry?.contentRect.width ?? 0)));
    if (element.current) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return width;
}
