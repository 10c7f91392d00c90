import { type Result, retryClass } from "#core/base";
import type { Context } from "./context.ts";

/** The longest time to wait for a restarting agent to answer again. */
const AWAY_MS = 60_000;
const RETRY_MS = 1000;

/**
 * Repeats a read while the agent is unreachable or has no leader, as during a restart. A command that monitors a change
 * must not report a failure in that case, because the servers carry on with the change.
 */
export async function untilAnswered<T>(context: Context, read: () => Promise<Result<T>>): Promise<Result<T>> {
  const endMs = context.nowMs() + AWAY_MS;
  for (let isTold = false; ; isTold = true) {
    const answer = await read();
    if (answer.ok || retryClass(answer.failure.code) === "never") return answer;
    if (context.signal.aborted || context.nowMs() >= endMs) return answer;
    if (!isTold)
      context.io.err(
        `The agent does not answer, or has no leader. Trying again for ${AWAY_MS / 1000} s: ${answer.failure.message}\n`,
      );
    await context.sleep(RETRY_MS);
  }
}
