import { writeSync } from "node:fs";
import { pino } from "pino";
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

export function parseLevel(text: string): LogLevel | undefined {
  const level = text.toLowerCase();
  return levels.find((known) => known === level || (known === "error" && level === "err"));
}

export function createLogger(options: LoggerOptions): Logger {
  return options.json ? jsonLogger(options) : new TextLogger(options, "agent");
}

class TextLogger implements Logger {
  readonly #options: LoggerOptions;
  readonly #name: string;

  constructor(options: LoggerOptions, name: string) {
    this.#options = options;
    this.#name = name;
  }

  log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (levels.indexOf(level) < levels.indexOf(this.#options.level)) return;
    const details = Object.entries(fields).map(([name, value]) => ` ${name}=${printed(value)}`);
    const time = timeOf(this.#options);
    write(this.#options.descriptor, `${time} [${level.toUpperCase()}] ${this.#name}: ${message}${details.join("")}\n`);
  }

  child(component: string): Logger {
    return new TextLogger(this.#options, `${this.#name}.${component}`);
  }
}

function timeOf({ nowMs }: LoggerOptions): string {
  return new Date(nowMs()).toISOString();
}

/** Writes a line and ignores errors, because a closed terminal must not crash the agent. */
function write(descriptor: number, line: string): void {
  try {
    writeSync(descriptor, line);
  } catch {
    // There is no other place to report this.
  }
}

function printed(value: unknown): string {
  const text = typeof value === "string" ? value : (JSON.stringify(value) ?? "");
  return /[\s"=]/.test(text) ? JSON.stringify(text) : text;
}

/** Writes JSON with the field names that Nomad uses, because log collectors expect them. */
function jsonLogger(options: LoggerOptions): Logger {
  const destination = pino.destination({ dest: options.descriptor, sync: true, maxLength: UNWRITTEN_MAX });
  // Ignore write errors. A full disk must not crash the agent, and there is no other place to report the error.
  destination.on("error", () => {});
  const root = pino(
    {
      level: options.level,
      base: null,
      messageKey: "@message",
      timestamp: () => `,"@timestamp":"${timeOf(options)}"`,
      formatters: { level: (label) => ({ "@level": label }) },
    },
    destination,
  );
  const named = (name: string): Logger => ({
    log: (level, message, fields = {}) => root[level]({ "@module": name, ...fields }, message),
    child: (component) => named(`${name}.${component}`),
  });
  return named("agent");
}
