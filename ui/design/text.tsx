import { signal, useComputed, useSignal } from "@preact/signals";
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { shortId } from "#core/base";

/** Holds the current time, which the shell updates every second. */
export const Clock = createContext(signal(Date.now()));

const TIME_UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1000],
] as const;

export function durationText(durationMs: number): string {
  const [unit, unitMs] = TIME_UNITS.find(([, each]) => durationMs >= each) ?? ["s", 1000];
  return `${Math.floor(durationMs / unitMs)} ${unit}`;
}

/** Shows a time as its distance from now. The exact time appears as a tooltip. */
export function Ago({ timeMs }: { readonly timeMs: number }) {
  const [now, time] = [useContext(Clock), useSignal(timeMs)];
  time.value = timeMs;
  const text = useComputed(() => {
    const distanceMs = now.value - time.value;
    if (Math.abs(distanceMs) < 2000) return "just now";
    return distanceMs > 0 ? `${durationText(distanceMs)} ago` : `in ${durationText(-distanceMs)}`;
  });
  return timeMs > 0 ? <time title={new Date(timeMs).toString()}>{text}</time> : null;
}

/** Links to an object by the short form of its ID. */
export function IdLink({ id, href }: { readonly id: string; readonly href: string }) {
  return (
    <a class="mono" href={href}>
      {shortId(id)}
    </a>
  );
}

export function numberText(value: number): string {
  return String(value).replace(/\B(?=(?:\d{3})+$)/g, ",");
}

export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${numberText(count)} ${count === 1 ? noun : plural}`;
}

export function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

export function mebibytesText(mebibytes: number): string {
  return bytesText(mebibytes * 1024 * 1024);
}

export function megahertzText(megahertz: number): string {
  return megahertz < 1000 ? `${megahertz} MHz` : `${Number((megahertz / 1000).toFixed(1))} GHz`;
}

export function addressText(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Shows a message of the agent, in which commands stand between backquotes. */
export function Prose({ text }: { readonly text: string }) {
  return <>{text.split("`").map((part, at) => (at % 2 === 1 ? <code key={at}>{part}</code> : part))}</>;
}

/** Makes a sentence of a message, which the agent often writes without a capital letter and a full stop. */
export function sentence(text: string): string {
  const trimmed = text.trim();
  return trimmed.charAt(0).toUpperCase() + trimmed.slice(1) + (/(?:^|[.!?…])$/.test(trimmed) ? "" : ".");
}
