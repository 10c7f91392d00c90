import { failureOf, meansNodeTrouble, type Timers } from "#core/base";
import { scriptStatus, type WatchedCheck } from "#core/consul";
import { formatDuration } from "#core/values";
import type { Driver } from "#client/driver/contract";
import { sleep, timeLimit } from "#client/waiting";
import { meansAbsence } from "./driver-absence.ts";

/** The maximum length of a check's output. Consul does not store more than this. */
const OUTPUT_LENGTH_MAX = 4_096;

export interface LiveTask {
  readonly task: string;
  readonly runId: string;
  readonly driver: Driver;
}

interface ScriptResult {
  readonly Status: string;
  readonly Output: string;
}

interface ScriptHost {
  readonly timers: Timers;
  readonly signal: AbortSignal;
  readonly liveTasks: () => readonly LiveTask[];
  readonly report: (result: ScriptResult) => void;
  /** Called after each attempt, with undefined if it says nothing about the task. */
  readonly attempted?: (status: string | undefined) => void;
}

/** Runs the command of a check inside its task until the signal aborts. */
export async function repeatScript(check: WatchedCheck, host: ScriptHost): Promise<void> {
  const { timers, signal } = host;
  let latest: ScriptResult | undefined;
  while (!signal.aborted) {
    const result = await attempt(check, host);
    host.attempted?.(result?.Status);
    // The earlier result is repeated if there is no new one, because Consul fails a check that is not renewed.
    latest = result ?? latest;
    if (latest && !host.signal.aborted) host.report(latest);
    await sleep(timers, check.intervalMs, signal);
  }
}

/** Runs the script once. Returns undefined if the outcome says nothing about the task. */
async function attempt(check: WatchedCheck, host: ScriptHost): Promise<ScriptResult | undefined> {
  const { timers, signal } = host;
  const live = host.liveTasks().find(({ task }) => task === check.script?.task);
  if (!live) return critical("the task of the script is not running");
  const over = new AbortController();
  signal.addEventListener("abort", () => over.abort(), { signal: over.signal });
  const late = critical(`the script took more than ${formatDuration(check.timeoutMs * 1e6)}`);
  const result = await Promise.race([
    runScript(check, live, over.signal).catch((thrown: unknown) => notRun(failureOf(thrown).message)),
    expiry(timers, check.timeoutMs, over.signal).then(() => late),
  ]);
  over.abort();
  if (result?.Status !== "critical" || signal.aborted) return result;
  // An outage of the driver can look like an error, a timeout or an exit code, so only the driver can rule it out.
  return meansAbsence(await live.driver.confirm?.(live.runId)) ? undefined : result;
}

/** Resolves when the time is up, or as soon as `signal` aborts. */
function expiry(timers: Timers, limitMs: number, signal: AbortSignal): Promise<void> {
  return sleep({ after: (delayMs, end) => timeLimit(timers, delayMs, end) }, limitMs, signal);
}

async function runScript(check: WatchedCheck, live: LiveTask, signal: AbortSignal): Promise<ScriptResult | undefined> {
  const { script, timeoutMs: scriptTimeoutMs } = check;
  if (!live.driver.exec) return critical(`the driver "${live.driver.name}" cannot run commands`);
  const request = { command: script?.command ?? [], terminal: undefined, scriptTimeoutMs };
  const session = await live.driver.exec(live.runId, request, signal);
  if (!session.ok) return notRun(session.failure.message);
  const { stdin, stdout, stderr, exited } = session.value;
  let output = "";
  stdin.end();
  for (const stream of [stdout, stderr])
    stream.on("data", (chunk: Buffer) => (output += chunk.subarray(0, OUTPUT_LENGTH_MAX - output.length).toString()));
  const code = await exited;
  return { Status: scriptStatus(code), Output: output || `the script exited with code ${code}` };
}

/** A script that the agent lacks the resources to start has no result, because that says nothing about the task. */
function notRun(reason: string): ScriptResult | undefined {
  return meansNodeTrouble(reason) ? undefined : critical(reason);
}

function critical(Output: string): ScriptResult {
  return { Status: "critical", Output };
}
