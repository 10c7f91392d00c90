import { randomUUID } from "node:crypto";
import type { ServerResponse } from "node:http";
import { err, httpStatus, ok, type Result } from "#core/base";
import { auditForwarded } from "../access/audited.ts";
import { type Exchange, forward, hasEffect, READ_ATTEMPTS_MAX, socketOn } from "../forward.ts";
import type { HttpPorts } from "../ports.ts";
import { type ApiRequest, REQUEST_ID_HEADER, regionsPassedBy } from "../request.ts";

/** A request may go to the region that it names, and from there to the one that its endpoint needs. */
const HOPS_MAX = 2;

/** Forwards a request to another region. Resolves as soon as the answer begins. */
export async function bringToRegion(
  region: string,
  received: ApiRequest,
  exchange: Exchange,
  ports: HttpPorts,
): Promise<Result<"forwarded">> {
  const requestId = received.requestId ?? randomUUID();
  // Drop this agent's node ID, which must not serve as the default node in another region.
  const request = { ...received, requestId, agentNodeId: undefined };
  exchange.response.setHeader(REQUEST_ID_HEADER, requestId);
  const sent = await send(region, request, { ...exchange, url: withRegion(exchange.url, region) }, ports);
  const status = sent.ok ? sent.value : httpStatus(sent.failure.code);
  if (ports.agent.regions().includes(region)) {
    log("a request was forwarded to another region", request, { region, status }, ports);
    auditForwarded(request, region, status, ports);
  }
  return sent.ok ? ok("forwarded") : sent;
}

/** Echoes the ID of a request in its response, and logs the request if it comes from another region. */
export function noteArrival(request: ApiRequest, response: ServerResponse, ports: HttpPorts): void {
  if (request.requestId === undefined) return;
  response.setHeader(REQUEST_ID_HEADER, request.requestId);
  if (regionsPassedBy(request).length > 0) log("a request has arrived from another region", request, {}, ports);
}

/** Sets the parameter `region`, so that the receiving region does not send the request back. */
export function withRegion(url: string, region: string): string {
  const [path = ""] = url.split("?", 1);
  const query = new URLSearchParams(url.slice(path.length));
  query.set("region", region);
  return `${path}?${query.toString()}`;
}

export function unanswered(region: string): Result<never> {
  return err("no_path", "No path to region", {
    field: "region",
    hint: `the servers of region ${JSON.stringify(region)} did not answer; see \`drover server members\``,
  });
}

/** Sends a request to a region, retrying it if it is a read. Returns the status of the answer. */
async function send(
  region: string,
  request: ApiRequest,
  exchange: Exchange,
  ports: HttpPorts,
): Promise<Result<number>> {
  const { address, cancellation } = request;
  const { signal } = cancellation;
  const passed = regionsPassedBy(request);
  if (passed.length >= HOPS_MAX)
    return err("no_path", "No path to region", {
      hint: `the regions ${[...passed, ports.region].join(", ")} disagree about which of them answers this request`,
    });
  for (let left = hasEffect(request) ? 1 : READ_ATTEMPTS_MAX; left > 0; left--) {
    const opened = await ports.connectToRegion(region, address, { signal, isRepeatable: left > 1 });
    if (!opened.ok) return opened;
    const status = await forward(request, exchange, socketOn(opened.value));
    if (status !== undefined) return ok(status);
  }
  if (!hasEffect(request)) return unanswered(region);
  return err("no_leader", `region ${region} did not answer; the request may or may not take effect`, {
    hint: "look at the current state before you repeat the request",
  });
}

function log(message: string, request: ApiRequest, fields: object, { logger }: HttpPorts): void {
  const { requestId, endpoint, address } = request;
  logger.log(hasEffect(request) ? "info" : "debug", message, { requestId, endpoint, address, ...fields });
}
