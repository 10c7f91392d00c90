import { StringDecoder } from "node:string_decoder";
import type { Logger, LogLevel, Timers } from "#core/base";

const LINE_LENGTH_MAX = 16 * 1024;
const LINES_PER_SECOND_MAX = 1_000;
const LEVELS: readonly LogLevel[] = ["trace", "debug", "info", "warn", "error"];

/** Returns a function that divides chunks of output into lines. A line that is too long is divided too. */
export function lineReader(receive: (line: string) => void): (chunk: Uint8Array) => void {
  const decoder = new StringDecoder();
  let rest = "";
  return (chunk) => {
    const lines = (rest + decoder.write(Buffer.from(chunk))).split("\n");
    rest = (lines.at(-1) ?? "").length > LINE_LENGTH_MAX ? "" : (lines.pop() ?? "");
    for (const line of lines) if (line.trim() !== "") receive(line.trimEnd());
  };
}

/**
 * Returns a function that writes the lines of a plugin to the agent's log. It drops those above a limit, because a
 * plugin that logs in a loop would otherwise fill the disk, and keep the agent from sending its heartbeats.
 */
export function pluginLog(logger: Logger, timers: Timers): (line: string) => void {
  return rateLimited(
    { countMax: LINES_PER_SECOND_MAX, periodMs: 1_000 },
    timers,
    (line) => logLine(logger, line),
    (count) => logger.log("warn", `${count} lines were dropped, because the plugin writes too many`),
  );
}

/** Returns a function that passes on the first texts of each period. The others are counted when the period ends. */
export function rateLimited(
  { countMax, periodMs }: { readonly countMax: number; readonly periodMs: number },
  timers: Timers,
  pass: (text: string) => void,
  dropped: (count: number) => void,
): (text: string) => void {
  let count = 0;
  const endPeriod = (): void => {
    if (count > countMax) dropped(count - countMax);
    count = 0;
  };
  return (text) => {
    if (count === 0) timers.after(periodMs, endPeriod);
    if (++count <= countMax) pass(text);
  };
}

/** Most plugins write JSON with `@level` and `@message`. */
function logLine(logger: Logger, line: string): void {
  const { "@level": named, "@message": message, ...others } = entryIn(line);
  if (typeof message !== "string") return logger.log("info", escaped(line));
  const details = Object.entries(others).flatMap(([key, value]) =>
    key.startsWith("@") ? [] : [`${key}=${JSON.stringify(value)}`],
  );
  logger.log(LEVELS.find((level) => level === named) ?? "info", escaped([message, ...details].join(" ")));
}

/** Escapes control characters other than tabs, because a line break could forge an entry of the agent's log. */
function escaped(text: string): string {
  return text.replace(/[^\P{Cc}\t]/gu, (character) => JSON.stringify(character).slice(1, -1));
}

function entryIn(line: string): Readonly<Record<string, unknown>> {
  try {
    return line.startsWith("{") ? (JSON.parse(line) as Record<string, unknown>) : {};
  } catch {
    return {};
  }
}
