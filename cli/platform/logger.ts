import { createRequire } from "node:module";
import type { LogFields, Logger, LogLevel } from "#core/base";
import { LogQueue } from "./log-queue.ts";
import { descriptorTarget, type LogTarget } from "./log-target.ts";

const levels: readonly LogLevel[] = ["trace", "debug", "info", "warn", "error"];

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
  const write = targetWriter(descriptorTarget(descriptor), json, nowMs);
  return loggerOf((entry) => reachesLevel(entry, level) && write(entry), nowMs);
}

/** Returns a logger that passes the entries of all levels to `write`. */
export function loggerOf(write: LogWriter, nowMs: () => number, name = "agent"): Logger {
  return {
    log: (level, message, fields = {}) => write({ timeMs: nowMs(), level, name, message, fields }),
    child: (component) => loggerOf(write, nowMs, `${name}.${component}`),
  };
}

/** Writes to a target without ever waiting for it, because a stuck reader or disk must not freeze the process. */
export function targetWriter(target: LogTarget, json: boolean, nowMs: () => number): LogWriter {
  const write = lineWriter(json, (line) => queue.add(line));
  const writeError = lineWriter(json, (line) => queue.add(line, true));
  const queue: LogQueue = new LogQueue(target, (count) =>
    loggerOf(write, nowMs).log("warn", `dropped ${count} lines here, because the log could not be written in time`, {
      hint: "check the program that reads this log, or the disk that holds it",
    }),
  );
  return (entry) => (entry.level === "error" ? writeError(entry) : write(entry));
}

/** Formats each entry as a line of text or of JSON, and passes it to `write`. */
export function lineWriter(json: boolean, write: (line: string) => void): LogWriter {
  return json ? jsonWriter(write) : (entry) => write(textLine(entry));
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
