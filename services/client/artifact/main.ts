/** The program that downloads one artifact. It leads a process group, which the agent kills when it has the result. */
import { writeFileSync } from "node:fs";
import { failureOf } from "#core/base";
import { install } from "./install.ts";
import type { Notice, Order } from "./protocol.ts";

/**
 * The delay of the first progress report. It triples after each report, because every report becomes a task event and a
 * task keeps only its last ten.
 */
const FIRST_PROGRESS_MS = 5_000;
const MESSAGE_LENGTH_MAX = 1000;
const progress = { bytes: 0 };

function tell(notice: Notice): void {
  if (process.connected) process.send?.(notice);
}

function fail(thrown: unknown): void {
  const { message } = failureOf(thrown instanceof AggregateError ? thrown.errors[0] : thrown);
  tell({ kind: "failed", message: message.replaceAll(/\p{Cc}+/gu, " ").slice(0, MESSAGE_LENGTH_MAX) });
}

function reportAfter(delayMs: number): void {
  setTimeout(() => {
    tell({ kind: "progress", bytes: progress.bytes });
    reportAfter(delayMs * 3);
  }, delayMs).unref();
}

try {
  // If memory runs out, the kernel should kill a download and not a task. The download's programs inherit the score.
  writeFileSync("/proc/self/oom_score_adj", "1000");
} catch {
  // Only Linux has this setting.
}

// The download must not outlive its agent, because the next agent starts it again.
process.on("disconnect", () => process.kill(-process.pid, "SIGKILL"));
// Without a listener, SIGUSR1 would open Node's debugger, in which any local user can run code.
process.on("SIGUSR1", () => {});
process.on("uncaughtException", fail);
process.on("message", (order: Order) => {
  if (!process.connected) return;
  reportAfter(FIRST_PROGRESS_MS);
  install(order, progress).then(() => tell({ kind: "done" }), fail);
});
