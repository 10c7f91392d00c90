import { type Failure, withEllipsis } from "#core/base";
import { byteLength } from "../values/bytes.ts";

const MESSAGE_MAX = 2000;

/**
 * Turns an index into the source into a line, counted from 1, and a column, counted in bytes from 0. Go counts the same
 * way.
 */
export function placeOf(source: string, position: number): { readonly line: number; readonly column: number } {
  const before = source.slice(0, position);
  const lineStart = before.lastIndexOf("\n") + 1;
  return { line: before.split("\n").length, column: byteLength(before.slice(lineStart)) };
}

type FaultClass = "parse" | "execute";

/** An error in a template. It aborts parsing or rendering. Callers outside this module receive a `Failure` instead. */
export class TemplateFault extends Error {
  readonly class: FaultClass;
  readonly position: number;
  /** Says what was expected and suggests a known name that is similar to the wrong one. */
  readonly hint: string | undefined;
  /**
   * The length of the wrong part of the source, in UTF-16 units. If it is undefined, the word at the position is
   * marked.
   */
  readonly length: number | undefined;

  constructor(faultClass: FaultClass, message: string, position: number, hint?: string, length?: number) {
    super(message);
    this.class = faultClass;
    this.position = position;
    this.hint = hint;
    this.length = length;
  }
}

/**
 * Thrown when a function or method rejects its arguments. The evaluator adds the location and `error calling NAME: ` to
 * the message.
 */
export class CallFault extends Error {}

export function refuse(message: string): never {
  throw new CallFault(message);
}

/** Turns an error in a template into a failure that names the file, line and column. */
export function failureOfFault(fault: TemplateFault, source: string, file: string): Failure {
  const { line, column } = placeOf(source, fault.position);
  const message = `${file}: ${fault.class}: ${fault.message}`;
  return {
    code: "invalid",
    message: withEllipsis(message, MESSAGE_MAX),
    place: { file, line, column: column + 1 },
    hint: fault.hint,
  };
}
