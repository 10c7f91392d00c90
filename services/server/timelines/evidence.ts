import type { Result } from "#core/base";
import { CheckResult, type LogTail, type Timeline, type TimelineEvent } from "#core/model";
import { type OpenRequest, parseNodeAnswer } from "#core/rpc";
import { decodeJson } from "#core/wire";
import { type FailedAllocation, timelineEvent } from "./describe.ts";

/** The maximum number of bytes that are read from the end of one log. */
const TAIL_BYTES_MAX = 2048;
const CHECKS_MAX = 10;
/** The maximum number of JSON values in the results of all checks of an allocation. */
const CHECK_VALUES_MAX = 32 * 1024;

/** Sends a request to a node and returns its complete answer. It fails after a short timeout. */
export type AskNode = (nodeId: string, request: Partial<OpenRequest>) => Promise<Result<string>>;

/** Adds what only the node knows: the results of the checks, and the last `logLines` lines of the logs. */
export async function withEvidence(
  { timeline, loggedTasks }: FailedAllocation,
  logLines: number,
  askNode: AskNode,
): Promise<Timeline> {
  const { id: allocId, nodeId, status } = timeline;
  if (status === "lost") return timeline;
  const tailOf = async (task: string, stream: string): Promise<LogTail[]> => {
    const logs = { allocId, task, stream, origin: "end", offset: TAIL_BYTES_MAX, follow: false };
    const answer = await askNode(nodeId, { logs });
    const text = answer.ok ? lastLines(answer.value, logLines) : "";
    return text === "" ? [] : [{ task, stream, text }];
  };
  const tasks = logLines > 0 ? loggedTasks : [];
  const [checks, ...tails] = await Promise.all([
    askNode(nodeId, { checks: { allocId } }),
    ...tasks.flatMap((task) => [tailOf(task, "stdout"), tailOf(task, "stderr")]),
  ]);
  const events = timeline.events ?? [];
  const timeMs = events.at(-1)?.timeMs ?? 0;
  const found = checks.ok
    ? checkEvents(checks.value, timeMs)
    : [timelineEvent(timeMs, "Incomplete", "", `The node could not be asked: ${checks.failure.message}`)];
  return { ...timeline, events: events.toSpliced(-1, 0, ...found), logs: tails.flat() };
}

function lastLines(text: string, count: number): string {
  // The text can exceed the requested size, because a running task may have written more during the request.
  const lines = text.slice(-TAIL_BYTES_MAX).trimEnd().split("\n");
  const beginsMidLine = Buffer.byteLength(text) >= TAIL_BYTES_MAX && lines.length > 1;
  return lines
    .slice(beginsMidLine ? 1 : 0)
    .slice(-count)
    .join("\n");
}

function checkEvents(json: string, timeMs: number): TimelineEvent[] {
  const parsed = parseNodeAnswer(json, CHECK_VALUES_MAX);
  const results = Object.values((parsed.ok && parsed.value) || {}).flatMap((value) => {
    const result = decodeJson(CheckResult, value);
    return result.ok ? [result.value] : [];
  });
  return results
    .toSorted((left, right) => Number(left.status === "success") - Number(right.status === "success"))
    .slice(0, CHECKS_MAX)
    .map(({ service, check, status, output }) =>
      timelineEvent(timeMs, "Check", `${service}/${check}`, `${status}: ${output}`),
    );
}
