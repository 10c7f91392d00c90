import { err, ok, type Result } from "#core/base";
import { parseDuration } from "#core/values";
import type { Context } from "#cli/shell";

export interface RestartOptions {
  readonly groups: readonly string[];
  readonly tasks: readonly string[];
  /** Returns the number of allocations in a batch, given the total number. */
  readonly batchSize: (allocations: number) => number;
  /** The time between two batches in milliseconds, or "ask" to prompt the user before each further batch. */
  readonly batchWait: number | "ask";
  /** Says what happens when a batch has failed. */
  readonly onError: "ask" | "fail" | "continue";
}

export function readRestartOptions({ flags, io }: Context): Result<RestartOptions> {
  const whole = ["all-tasks", "reschedule"].find((name) => flags.bool(name));
  if (whole && flags.has("task")) return err("invalid", `The -${whole} option cannot be used with -task`);
  const batchSize = readBatchSize(flags.text("batch-size") ?? "1");
  if (!batchSize.ok) return batchSize;
  const batchWait = readBatchWait(flags.text("batch-wait") ?? "0s");
  if (!batchWait.ok) return batchWait;
  const onError = flags.text("on-error") ?? (flags.bool("yes") ? "continue" : "ask");
  if (onError !== "ask" && onError !== "fail" && !(onError === "continue" && !flags.has("on-error")))
    return invalid("on-error", onError, 'valid options are "ask" and "fail"');
  const needsTerminal = '"ask" cannot be used when terminal is not interactive';
  if (onError === "ask" && !io.isTerminal)
    return invalid(
      "on-error",
      onError,
      needsTerminal,
      "add -on-error=fail to stop at the first failure, or -yes to continue after it",
    );
  if (batchWait.value === "ask" && !io.isTerminal) return invalid("batch-wait", "ask", needsTerminal);
  return ok({
    groups: flags.list("group"),
    tasks: flags.list("task"),
    batchSize: batchSize.value,
    batchWait: batchWait.value,
    onError,
  });
}

function invalid(flag: string, value: string, reason: string, hint?: string): Result<never> {
  return err("invalid", `Invalid -${flag} value ${JSON.stringify(value)}: ${reason}`, { field: `-${flag}`, hint });
}

function readBatchSize(text: string): Result<RestartOptions["batchSize"]> {
  const [, digits, percent] = /^(\d+)(%?)$/.exec(text) ?? [];
  if (digits === undefined) return invalid("batch-size", text, "batch size must be an integer or a percentage");
  const number = Number(digits);
  if (number === 0 || !Number.isSafeInteger(number) || (percent === "%" && number > 100))
    return invalid("batch-size", text, "batch size must be greater than zero, and a percentage at most 100");
  return ok((allocations) => (percent === "%" ? Math.max(1, Math.ceil((allocations * number) / 100)) : number));
}

function readBatchWait(text: string): Result<RestartOptions["batchWait"]> {
  if (text === "ask") return ok(text);
  const valueNs = parseDuration(text);
  if (typeof valueNs === "string" || valueNs < 0)
    return invalid("batch-wait", text, 'it must be a duration such as "30s", or "ask"');
  return ok(valueNs / 1e6);
}
