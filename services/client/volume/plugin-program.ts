import { spawn } from "node:child_process";
import { constants } from "node:os";
import { basename } from "node:path";
import { err, ok, type Result, type Timers } from "#core/base";
import { parseJson } from "#core/wire";
import { identify, sendToGroup, trustedProgram } from "#client/process";
import { timeLimit } from "#client/waiting";

const OUTPUT_LENGTH_MAX = 64 * 1024;
const REASON_LENGTH_MAX = 500;
/**
 * The time for which output is still read after a plugin has exited. A plugin may start a daemon, such as a FUSE
 * server, that keeps its pipes open.
 */
const DRAIN_MS = 500;

export interface PluginCall {
  readonly program: string;
  readonly operation: "fingerprint" | "create" | "delete";
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly timeoutMs: number;
}

type Answer = Readonly<Record<string, unknown>>;

interface Run {
  stdout: string;
  stderr: string;
  fault: string | undefined;
}

/** Runs an external plugin, and returns the JSON object that it prints. Any other output counts as an empty object. */
export async function callPlugin(call: PluginCall, timers: Timers): Promise<Result<Answer>> {
  const trusted = trustedProgram(call.program);
  if (!trusted.ok)
    return err("invalid", `plugin ${basename(call.program)} was not run, because ${trusted.failure.message}`, {
      hint: trusted.failure.hint,
    });
  const { stdout, stderr, fault } = await runProgram(call, timers);
  const parsed = parseJson(stdout);
  const answer = (parsed.ok && typeof parsed.value === "object" ? (parsed.value ?? {}) : {}) as Answer;
  if (fault === undefined) return ok(answer);
  const reason = (typeof answer["error"] === "string" ? answer["error"] : stderr).trim().slice(-REASON_LENGTH_MAX);
  return err("invalid", `plugin ${basename(call.program)} ${fault}${reason === "" ? "" : `: ${reason}`}`, {
    hint: `check the program ${call.program} on the node`,
  });
}

function runProgram({ program, operation, env, timeoutMs }: PluginCall, timers: Timers): Promise<Run> {
  const child = spawn(program, [operation], {
    env: { ...env, DHV_OPERATION: operation },
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
  });
  const run: Run = { stdout: "", stderr: "", fault: undefined };
  for (const name of ["stdout", "stderr"] as const)
    child[name]
      .setEncoding("utf8")
      .on("data", (text: string) => (run[name] = (run[name] + text).slice(-OUTPUT_LENGTH_MAX)));
  return new Promise((resolve) => {
    const finish = (fault?: string): void => {
      timer.cancel();
      resolve({ ...run, fault: fault ?? run.fault });
    };
    let timer = timeLimit(timers, timeoutMs, () => {
      const leader = child.pid === undefined ? undefined : identify(child.pid);
      if (leader) sendToGroup(leader, constants.signals.SIGKILL);
      finish(`did not finish within ${timeoutMs / 1000} s`);
    });
    child.on("error", (error) => finish(`could not be started (${error.message})`));
    child.on("close", () => finish());
    child.on("exit", (code, signal) => {
      if (code !== 0) run.fault = code === null ? `was ended by ${signal}` : `exited with code ${code}`;
      timer.cancel();
      timer = timers.after(DRAIN_MS, () => setImmediate(() => finish()));
    });
  });
}
