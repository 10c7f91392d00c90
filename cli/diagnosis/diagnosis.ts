import { permissionDenied } from "#core/acl";
import type { DiagnosisName } from "#core/api";
import { err, ok, ownMember, type Result, type Timers } from "#core/base";
import type { AnswerFrame, DiagnosisRequest, NodeAnswer } from "#core/rpc";
import type { AgentLog } from "./agent-log.ts";
import { LogExports } from "./export.ts";
import { hostData } from "./host.ts";
import { monitor } from "./monitor.ts";
import { type Body, flagOf, type Parameters } from "./parameters.ts";
import { Profiles } from "./profiles.ts";

const FRAME_BYTES = 64 * 1024;
/** These endpoints reveal details of the machine, so an agent without access control must allow them explicitly. */
const DEBUGGING: ReadonlySet<string> = new Set<DiagnosisName>(["agent.host", "agent.profile", "debug.profile"]);
const DEBUGGING_IS_OFF = permissionDenied(
  "turn on access control, or set enable_debug = true on the agent in question",
);

export interface DiagnosisOptions {
  readonly log: AgentLog;
  /** The path of the current log file, if there is one. */
  readonly logFile: string | undefined;
  /** The setting `enable_debug`. */
  readonly allowsDebugging: boolean;
  readonly dataFolder: string;
  readonly reload: () => Result<void>;
  readonly timers: Timers;
}

export type Diagnose = (request: DiagnosisRequest, signal: AbortSignal) => Promise<Result<NodeAnswer>>;

type Answerer = (parameters: Parameters, signal: AbortSignal) => Result<Body> | Promise<Result<Body>>;

/**
 * Returns the function that answers diagnosis requests about this process, including those that other agents forward.
 */
export function diagnosisOf(options: DiagnosisOptions): Diagnose {
  const answerers = answerersOf(options);
  return async ({ endpoint, parameters, isAuthorized }, signal) => {
    const answerer = ownMember<Answerer>(answerers, endpoint);
    if (!answerer) return err("not_built", `this agent does not know the request ${endpoint}`, { hint: "upgrade it" });
    if (DEBUGGING.has(endpoint) && !isAuthorized && !options.allowsDebugging)
      return { ok: false, failure: DEBUGGING_IS_OFF };
    const body = await answerer(parameters ?? {}, signal);
    return body.ok ? ok({ frames: framesOf(body.value) }) : body;
  };
}

function answerersOf({ log, logFile, dataFolder, reload, timers }: DiagnosisOptions): Record<DiagnosisName, Answerer> {
  const [profiles, exports] = [new Profiles(), new LogExports(logFile)];
  const profile: Answerer = (parameters, signal) => profiles.take(parameters, signal);
  return {
    "agent.monitor": (parameters, signal) => asLog(monitor(log, parameters, timers, signal), parameters),
    "agent.monitor.export": (parameters, signal) => asLog(exports.read(parameters, signal), parameters),
    "agent.host": async () => ok([await hostData(["/", dataFolder])]),
    "agent.profile": profile,
    "debug.profile": profile,
    "agent.reload"() {
      const reloaded = reload();
      return reloaded.ok ? ok([]) : reloaded;
    },
  };
}

function asLog(lines: Result<Body>, parameters: Parameters): Result<Body> {
  const isPlain = flagOf(parameters, "plain");
  if (!isPlain.ok) return isPlain;
  return !lines.ok || isPlain.value ? lines : ok(jsonFrames(lines.value));
}

/** Wraps each part of a log in a frame of Nomad's API. An empty part becomes a heartbeat. */
async function* jsonFrames(parts: Body): AsyncGenerator<string> {
  for await (const part of parts)
    yield part.length === 0 ? "{}\n" : `{"Data":"${Buffer.from(part).toString("base64")}","FileEvent":"log"}\n`;
}

async function* framesOf(body: Body): AsyncGenerator<AnswerFrame> {
  for await (const part of body) {
    const bytes = Buffer.from(part);
    for (let at = 0; at < bytes.length; at += FRAME_BYTES)
      yield { file: "", offset: 0, data: bytes.subarray(at, at + FRAME_BYTES) };
  }
}
