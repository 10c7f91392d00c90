/** Answers a request with `?region=*`. docs/all-regions.md describes the answer. */
import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import { AllRegionsAnswer, allRegionsEndpoints, endpoints, RegionView } from "#core/api";
import { err, failure, ok, type Result } from "#core/base";
import { encodeJson } from "#core/wire";
import type { Credentials } from "../access/authenticator.ts";
import type { Guard } from "../access/guard.ts";
import { bringToLeader, type Exchange, needsLeader } from "../forward.ts";
import type { HttpPorts } from "../ports.ts";
import { tooManyParked } from "../read.ts";
import { failed, json, type Reply } from "../reply.ts";
import { type ApiRequest, REQUEST_ID_HEADER } from "../request.ts";
import { LastKnown } from "./last-known.ts";
import { type Outcome, type Part, Survey, withoutData } from "./survey.ts";

/**
 * The maximum size of an answer that is joined into one string. A longer one is streamed in the chunks in which it has
 * arrived, and is neither indented nor compressed.
 */
const JOINED_BYTES_MAX = 1024 * 1024;

/**
 * Validates a request for all regions and forwards it to the leader, which has the newest tokens and policies. Without
 * a leader, this server answers, because the other regions may still be reachable.
 */
export async function prepareEverywhere(
  request: ApiRequest,
  exchange: Exchange,
  ports: HttpPorts,
): Promise<Result<"here" | "forwarded">> {
  const refusal = refuse(request);
  if (refusal) return refusal;
  if (ports.route.isAlone || !needsLeader(request) || !ports.state.contact().knownLeader) return ok("here");
  const place = await bringToLeader(request, exchange, ports);
  return place.ok ? place : ok("here");
}

function refuse({ endpoint, method, options }: ApiRequest): Result<never> | undefined {
  if (!allRegionsEndpoints.has(endpoint))
    return err("bad_request", `${method} ${endpoints[endpoint].path} cannot be sent to all regions`, {
      field: "region",
      hint: "name one region; * works for reading a job, and for the lists of jobs, allocations, evaluations, deployments, nodes and services",
    });
  if (options.minIndex === 0) return undefined;
  return err("bad_request", "one index cannot describe all regions", {
    field: "index",
    hint: "to wait for a change, send the value of Indexes from the previous answer as the parameter indexes",
  });
}

/** Asks all regions, and fills in the last known state of those that are away. */
export class Everywhere {
  readonly #ports: HttpPorts;
  readonly #guard: Guard;
  readonly #lastKnown: LastKnown;

  constructor(ports: HttpPorts, guard: Guard) {
    this.#ports = ports;
    this.#guard = guard;
    this.#lastKnown = new LastKnown(ports);
  }

  async answer(sent: ApiRequest, url: string, credentials: Credentials): Promise<Reply> {
    const ports = this.#ports;
    const request = this.#guard.admit({ ...sent, requestId: sent.requestId ?? randomUUID() }, credentials);
    if ("kind" in request) return request;
    const survey = Survey.of(request, url, credentials, ports);
    if (!survey.ok) return failed(survey.failure);
    const waited = await this.#awaitChange(survey.value, request);
    if (!waited.ok) return failed(waited.failure);
    const outcomes = await survey.value.askAll();
    if (request.cancellation.isCancelled) return failed(failure("cancelled", "the caller has hung up"));
    // The token is checked again, because it may have lost permissions while the regions were asked.
    const readmitted = this.#guard.admit(request, credentials);
    if ("kind" in readmitted) return readmitted;
    // A request that no region accepts is malformed, so it gets an ordinary error.
    const refusal = outcomes.find(({ region }) => region === ports.region)?.refusal;
    if (refusal && !outcomes.some(({ part }) => part)) return refusal;
    const parts = await Promise.all(outcomes.map((outcome) => this.#partOf(outcome, survey.value, readmitted)));
    return replyOf(parts, survey.value.cursorsAfter(outcomes, parts), request);
  }

  async #awaitChange(survey: Survey, { address }: ApiRequest): Promise<Result<void>> {
    const { parked } = this.#ports;
    if (!survey.isBlocking) return ok(undefined);
    if (!parked.take(address)) return { ok: false, failure: tooManyParked(parked.each) };
    return ok(await survey.awaitChange().finally(() => parked.release(address)));
  }

  async #partOf({ region, part, refusal, error }: Outcome, survey: Survey, request: ApiRequest): Promise<Part> {
    const question = { region, url: survey.urlOf(region), nextToken: survey.pageOf(region), request };
    if (part || refusal) this.#lastKnown.remember(question, part);
    if (part) return part;
    if (refusal) return withoutData(region, "refused", error);
    const known = await (region === this.#ports.region ? survey.askThisServer() : this.#lastKnown.recall(question));
    return known ? { ...known, status: "last-known", error } : withoutData(region, "unknown", error);
  }
}

/** Puts the answers of the regions together without parsing them. */
function replyOf(
  parts: readonly Part[],
  cursors: Omit<AllRegionsAnswer, "regions">,
  { requestId = "" }: ApiRequest,
): Reply {
  // `regions` and `data` are the last fields of their objects, so their values can follow where the null was.
  const withoutLastValue = (encoded: string): string => encoded.slice(0, -"null}".length);
  const chunks = [
    `${withoutLastValue(encodeJson(AllRegionsAnswer, { ...cursors, regions: null }))}[`,
    ...parts.flatMap((part, at) => [
      (at === 0 ? "" : ",") + withoutLastValue(encodeJson(RegionView, { ...part, data: null })),
      ...part.chunks,
      "}",
    ]),
    "]}",
  ].map((chunk) => (typeof chunk === "string" ? Buffer.from(chunk) : chunk));
  const { nextToken } = cursors;
  const headers = { [REQUEST_ID_HEADER]: requestId, ...(nextToken !== "" && { "X-Nomad-NextToken": nextToken }) };
  return chunks.reduce((sum, { length }) => sum + length, 0) <= JOINED_BYTES_MAX
    ? json(Buffer.concat(chunks).toString(), headers)
    : { kind: "stream", contentType: "application/json", chunks: Readable.from(chunks), headers };
}
