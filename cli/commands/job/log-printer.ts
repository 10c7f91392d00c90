import type { TaskLog } from "#core/api";
import { crc32c, shortId, utf8Encode } from "#core/base";
import type { LogLines } from "#core/model";
import { type Context, wantsColour } from "#cli/shell";

const ESCAPE = "\u001b";
/** The codes of the terminal's colours, without red, which would look like an error. */
const COLOURS = [32, 33, 34, 35, 36, 92, 93, 94, 95, 96];
/** Matches a sequence that sets a colour, or else any control character except the tab. */
const CONTROL = new RegExp(`(${ESCAPE}\\[[\\d;]*m)|(?!\\t)\\p{Cc}`, "gu");

export function labelOf({ region, allocId, allocName, task }: TaskLog): string {
  return `${region === undefined ? "" : `${region} `}${shortId(allocId)} ${allocName} ${task}`;
}

/** Prints the lines of many logs, each after the name of its task. */
export class LogPrinter {
  readonly #context: Context;
  readonly #isColoured: boolean;
  #width = 0;

  constructor(context: Context) {
    this.#context = context;
    this.#isColoured = wantsColour(context);
  }

  /** Widens the label column to fit the labels of these logs. */
  makeRoomFor(logs: readonly TaskLog[]): void {
    for (const log of logs) this.#width = Math.max(this.#width, labelOf(log).length);
  }

  print(log: TaskLog, { time, text }: LogLines): void {
    const { flags, io } = this.#context;
    const when = new Date(time).toISOString();
    const facts = {
      Time: when,
      Region: log.region,
      AllocID: log.allocId,
      Name: log.allocName,
      Task: log.task,
      Type: log.type,
    };
    const prefix = (flags.bool("timestamps") ? `${when} ` : "") + this.#prefixOf(log);
    const format = (line: string): string =>
      flags.bool("json") ? JSON.stringify({ ...facts, Text: line }) : this.#sanitised(`${prefix} ${line}`);
    io.out(`${text.replace(/\n$/, "").split("\n").map(format).join("\n")}\n`);
  }

  #prefixOf(log: TaskLog): string {
    const label = labelOf(log);
    const prefix = `${label.padEnd(this.#width)} ${log.type === "stderr" ? "!" : "|"}`;
    return this.#isColoured
      ? `${ESCAPE}[${COLOURS[crc32c(utf8Encode(label)) % COLOURS.length]}m${prefix}${ESCAPE}[0m`
      : prefix;
  }

  /**
   * Strips control characters on a terminal. A task may colour its own line, but it must not overwrite the prefix or
   * the lines of others.
   */
  #sanitised(line: string): string {
    if (!this.#context.io.isTerminal) return line;
    return this.#isColoured ? `${line.replace(CONTROL, "$1")}${ESCAPE}[0m` : line.replace(CONTROL, "");
  }
}
