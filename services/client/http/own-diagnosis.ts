import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { isDeepStrictEqual } from "node:util";
import {
  diagnosisContentType,
  type DiagnosisName,
  diagnosisParameters,
  endpoints,
  isDiagnosis,
  routeOf,
} from "#core/api";
import { type Failure, httpStatus, type Result } from "#core/base";
import type { DiagnosisRequest, NodeAnswer } from "#core/rpc";
import type { AgentAccess } from "./agent-access.ts";
import { refuse } from "./forward.ts";

/** The interval at which the token of an open request is checked again. Each check is a request to a server. */
const RECHECK_MS = 5000;

export interface DiagnosisPorts {
  readonly diagnose: (request: DiagnosisRequest, signal: AbortSignal) => Promise<Result<NodeAnswer>>;
  /** The id of this agent's node, once the client has started. */
  readonly nodeId: () => string | undefined;
  readonly region: string;
  readonly aclEnabled: boolean;
  readonly responseHeaders: Readonly<Record<string, string>>;
}

interface Question {
  readonly endpoint: DiagnosisName;
  readonly id: string;
  readonly query: (name: string) => string | undefined;
}

/**
 * Answers the requests about this agent's own process. They do not go through a server, because they are most needed when
 * the agent cannot reach one.
 */
export class OwnDiagnosis {
  readonly #ports: DiagnosisPorts;
  readonly #access: AgentAccess;

  constructor(ports: DiagnosisPorts, access: AgentAccess) {
    this.#ports = ports;
    this.#access = access;
  }

  /** Returns what a request asks about this agent, or undefined if it is about something else. */
  questionOf(method: string, path: string, parameters: URLSearchParams): Question | undefined {
    const route = routeOf(method, path);
    if (route.kind !== "endpoint" || !isDiagnosis(route.name) || parameters.get("server_id")) return undefined;
    const [nodeId, region] = [parameters.get("node_id"), parameters.get("region")];
    if ((nodeId && nodeId !== this.#ports.nodeId()) || (region && region !== this.#ports.region)) return undefined;
    return { endpoint: route.name, id: route.params["id"] ?? "", query: (name) => parameters.get(name) ?? undefined };
  }

  async answer({ endpoint, id, query }: Question, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { diagnose, aclEnabled, responseHeaders } = this.#ports;
    const hungUp = new AbortController();
    const recheck = async (): Promise<void> => {
      if ((await this.#refusalOf(request, endpoint))?.code === "denied") response.destroy();
    };
    const timer = setInterval(() => void recheck(), RECHECK_MS);
    response.once("close", () => {
      clearInterval(timer);
      hungUp.abort();
    });
    const failure = await this.#refusalOf(request, endpoint);
    const diagnosis = { endpoint, parameters: diagnosisParameters(endpoint, id, query), isAuthorized: aclEnabled };
    const answer = failure ? ({ ok: false, failure } as const) : await diagnose(diagnosis, hungUp.signal);
    if (!answer.ok)
      return refuse(response, httpStatus(answer.failure.code), answer.failure.message, answer.failure.hint ?? "");
    const contentType = diagnosisContentType(endpoint, id, query);
    response.writeHead(200, { ...responseHeaders, ...(contentType && { "Content-Type": contentType }) });
    // If the answer fails halfway, the pipeline closes the connection, so the caller sees that the answer is
    // incomplete.
    await pipeline(bodyOf(answer.value), response).catch(() => undefined);
  }

  #refusalOf(request: IncomingMessage, endpoint: DiagnosisName): Promise<Failure | undefined> {
    const isWrite = isDeepStrictEqual(endpoints[endpoint].access, endpoints["agent.access.write"].access);
    return this.#access.refusalOf(request, isWrite ? "agent.access.write" : "agent.access.read");
  }
}

async function* bodyOf({ frames }: NodeAnswer): AsyncGenerator<Uint8Array> {
  for await (const { data } of frames) if (data) yield data;
}
