import { useEffect, useRef, useState } from "preact/hooks";
import type UPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useWidth } from "./hooks.ts";

const HEIGHT = 140;

interface ChartProps {
  readonly title: string;
  readonly unit: string;
  readonly labels: readonly string[];
  readonly canary: readonly (number | null)[];
  readonly baseline: readonly (number | null)[];
}

/** Compares the canary with the baseline, step by step. The same numbers must also be available as text. */
export function Chart(props: ChartProps) {
  const frame = useRef<HTMLDivElement>(null);
  const [width, scheme] = [useWidth(frame), useColourScheme()];
  useEffect(() => {
    let [chart, isCurrent]: [UPlot | undefined, boolean] = [undefined, width > 0];
    void import("uplot").then(({ default: Plot }) => {
      if (!isCurrent || !frame.current) return;
      const data: UPlot.AlignedData = [props.labels.map((_, at) => at), [...props.baseline], [...props.canary]];
      chart = new Plot(optionsOf(props, frame.current, width), data, frame.current);
    });
    return () => {
      isCurrent = false;
      chart?.destroy();
    };
  }, [JSON.stringify(props), width, scheme]);
  return (
    <figure class="stack tight">
      <figcaption class="small muted">{props.title}</figcaption>
      <div ref={frame} class="chart" aria-hidden="true" />
    </figure>
  );
}

/** Returns a number that changes with the colour scheme, because a canvas does not follow the style sheet by itself. */
function useColourScheme(): number {
  const [changes, setChanges] = useState(0);
  useEffect(() => {
    const changed = (): void => setChanges((count) => count + 1);
    const [system, chosen] = [matchMedia("(prefers-color-scheme: dark)"), new MutationObserver(changed)];
    system.addEventListener("change", changed);
    chosen.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    return () => {
      system.removeEventListener("change", changed);
      chosen.disconnect();
    };
  }, []);
  return changes;
}

function optionsOf({ labels, unit }: ChartProps, frame: HTMLElement, width: number): UPlot.Options {
  const colour = (name: string): string => {
    frame.style.color = `var(--${name})`;
    return getComputedStyle(frame).color;
  };
  const axis = { stroke: colour("muted"), font: "11px Inter, sans-serif", ticks: { show: false } };
  const series = (name: string, dash: number[]): UPlot.Series => ({
    stroke: colour(name),
    width: 2,
    dash,
    points: { show: true, size: 7, width: 2, fill: colour(dash.length > 0 ? "surface" : name) },
  });
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { time: false, range: [-0.3, labels.length - 0.7] },
      y: { range: (_plot, _min, max) => [0, 1.25 * max || 1] },
    },
    axes: [
      { ...axis, size: 24, grid: { show: false }, splits: labels.map((_, at) => at), values: () => [...labels] },
      {
        ...axis,
        size: 56,
        grid: { stroke: colour("line"), width: 1 },
        values: (_plot, splits) => splits.map((each) => `${each} ${unit}`),
      },
    ],
    series: [{}, series("violet", [2, 4]), series("accent", [])],
  };
}
