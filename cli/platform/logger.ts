import { writeSync } from "node:fs";
import { createRequire } from "node:module";
import type { LogFields, Logger, LogLevel } from "#core/base";

const levels: readonly LogLevel[] = ["trace", "debug", "info", "warn", "error"];

/** The maximum number of characters that are buffered while the disk is full. Further lines are dropped. */
const UNWRITTEN_MAX = 1024 * 1024;

export interface LoggerOptions {
  /** Messages below this level are not written. */
  readonly level: LogLevel;
  readonly json: boolean;
  /** The file descriptor to write to. 1 is the standard output. */
  readonly descriptor: number;
  readonly nowMs: () => number;
}

export interface LogEntry {
  readonly timeMs: number;
  readonly level: LogLevel;
  /** The name of the logger, such as `agent.client`. */
  readonly name: string;
  readonly message: string;
  readonly fields: LogFields;
}

export type LogWriter = (entry: LogEntry) => void;

export function parseLevel(text: string): LogLevel | undefined {
  const level = text.toLowerCase();
  return levels.find((known) => known === level || (known === "error" && level === "err"));
}

export function reachesLevel(entry: LogEntry, level: LogLevel): boolean {
  return levels.indexOf(entry.level) >= levels.indexOf(level);
}

export function createLogger({ level, json, descriptor, nowMs }: LoggerOptions): Logger {
  const write = descriptorWriter(descriptor, json);
  return loggerOf((entry) => reachesLevel(entry, level) && write(entry), nowMs);
}

/** Returns a logger that passes the entries of all levels to `write`. */
export function loggerOf(write: LogWriter, nowMs: () => number, name = "agent"): Logger {
  return {
    log: (level, message, fields = {}) => write({ timeMs: nowMs(), level, name, message, fields }),
    child: (component) => loggerOf(write, nowMs, `${name}.${component}`),
  };
}

/** Writes to a file descriptor and ignores errors, because a full disk or a closed terminal must not crash the agent. */
export function descriptorWriter(descriptor: number, json: boolean): LogWriter {
  if (!json) return lineWriter(false, (line) => writeOrDrop(descriptor, line));
  const destination = loadPino().destination({ dest: descriptor, sync: true, maxLength: UNWRITTEN_MAX });
  destination.on("error", () => {});
  return lineWriter(true, (line) => void destination.write(line));
}

/** Formats each entry as a line of text or of JSON, and passes it to `write`. */
export function lineWriter(json: boolean, write: (line: string) => void): LogWriter {
  return json ? jsonWriter(write) : (entry) => write(textLine(entry));
}

function writeOrDrop(descriptor: number, line: string): void {
  try {
    writeSync(descriptor, line);
  } catch {
    // There is no other place to report this.
  }
}

function textLine({ timeMs, level, name, message, fields }: LogEntry): string {
  const details = Object.entries(fields).map(([field, value]) => ` ${field}=${printed(value)}`);
  return `${new Date(timeMs).toISOString()} [${level.toUpperCase()}] ${name}: ${message}${details.join("")}\n`;
}

function printed(value: unknown): string {
  const text = typeof value === "string" ? value : (JSON.stringify(value) ?? "");
  return /[\s"=]/.test(text) ? JSON.stringify(text) : text;
}

/** Writes JSON with the field names that Nomad uses, because log collectors expect them. */
function jsonWriter(write: (line: string) => void): LogWriter {
  const formatters = { level: (label: string) => ({ "@level": label }) };
  const root = loadPino()(
    { level: "trace", base: null, messageKey: "@message", timestamp: false, formatters },
    { write },
  );
  return ({ timeMs, level, name, message, fields }) =>
    root[level]({ "@timestamp": new Date(timeMs).toISOString(), "@module": name, ...fields }, message);
}

/** Loads pino on demand, so that an agent that logs text starts faster. */
function loadPino(): typeof import("pino") {
  return createRequire(import.meta.url)("pino") as typeof import("pino");
}
