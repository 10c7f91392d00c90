import type { ComponentChildren } from "preact";
import { Icon } from "./icon.tsx";
import type { Tone } from "./status.tsx";
import { Ago } from "./text.tsx";

/** The share of a limit above which a meter warns. */
const NEARLY_FULL = 0.9;

interface BarProps {
  readonly parts: readonly (readonly [kind: Tone | "canary" | "baseline", amount: number])[];
  readonly total: number;
  readonly isThick?: boolean;
}

/** Draws amounts side by side. Screen readers skip it, so the numbers must also stand beside it. */
export function Bar({ parts, total, isThick }: BarProps) {
  return (
    <span class={isThick ? "bar weights" : "bar"} aria-hidden="true">
      {parts.map(
        ([kind, amount]) =>
          amount > 0 && (
            <span key={kind} class={kind} style={{ width: `${(100 * amount) / Math.max(total, amount)}%` }} />
          ),
      )}
    </span>
  );
}

interface MeterProps {
  readonly label?: string;
  readonly used: number;
  readonly total: number;
  /** If this is given, the amounts are shown instead of a percentage. */
  readonly format?: (amount: number) => string;
}

export function Meter({ label, used, total, format }: MeterProps) {
  const share = total > 0 ? used / total : 0;
  return (
    <span class="meter">
      {label && <span class="label">{label}</span>}
      <Bar parts={[[share > NEARLY_FULL ? "warn" : "busy", used]]} total={total} />
      <span class="amount">{format ? `${format(used)} of ${format(total)}` : `${Math.round(100 * share)} %`}</span>
    </span>
  );
}

export interface Moment {
  readonly timeMs: number;
  readonly tone?: Tone | undefined;
  readonly title: ComponentChildren;
  readonly detail: string;
}

/** Shows events, the newest first. */
export function Moments({ of }: { readonly of: readonly Moment[] }) {
  const newestFirst = of.toReversed().sort((left, right) => right.timeMs - left.timeMs);
  return (
    <ol class="timeline">
      {newestFirst.map(({ timeMs, tone, title, detail }, at) => (
        <li key={of.length - at} class={tone ?? "idle"}>
          <Icon name={tone ?? "dot"} />
          <div>
            <div class="row name">{title}</div>
            <p class="muted">{detail}</p>
          </div>
          <span class="muted small">
            <Ago timeMs={timeMs} />
          </span>
        </li>
      ))}
    </ol>
  );
}
