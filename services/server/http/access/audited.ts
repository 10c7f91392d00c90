import { type EndpointName, endpoints } from "#core/api";
import { type Failure, httpStatus } from "#core/base";
import type { AuditLog } from "#server/audit";
import { handlers } from "../handlers/table.ts";
import { hasEffect } from "../forward.ts";
import type { HttpPorts } from "../ports.ts";
import { type Answer, failed } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { auditEvent, type AuditOutcome, type Details, namesIn, queryDetails } from "./audit-event.ts";

/** These endpoints take a body or open a WebSocket but change nothing, so they are not audited as actions. */
const READ_ONLY: ReadonlySet<EndpointName> = new Set([
  "agent.channel",
  "job.plan",
  "jobs.parse",
  "search.prefix",
  "search.fuzzy",
]);

/** These endpoints change nothing, but are audited as actions because they reveal keys. */
const KEY_READS: ReadonlySet<EndpointName> = new Set(["agent.keyring.list", "keyring.export"]);

/**
 * Runs the handler of a request that the guard has let through, and records actions and denials in the audit log. It
 * returns a promise only if the handler does.
 */
export function runAudited(request: ApiRequest, ports: HttpPorts): Answer | Promise<Answer> {
  const { audit } = ports;
  if (audit === undefined) return handlers[request.endpoint](request, ports);
  if (isAction(request)) return runAction(request, ports, audit);
  return observed(handlers[request.endpoint](request, ports), (answer) => {
    if (statusOf(answer) === 403) audit.record(auditEvent(request, outcomeOf(answer, {}), ports.state.store()), true);
  });
}

export function auditDenial(request: ApiRequest, { code, hint = "" }: Failure, { audit, state }: HttpPorts): void {
  audit?.record(
    auditEvent(request, { event: "denied", status: httpStatus(code), details: { reason: hint } }, state.store()),
    true,
  );
}

/**
 * Records an action that was forwarded to another region. Only that region authenticates the caller, so here a failed
 * request counts against the audit log's budget for the caller's address, as an anonymous request would.
 */
export function auditForwarded(request: ApiRequest, region: string, status: number, { audit, state }: HttpPorts): void {
  if (!audit || !isAction(request)) return;
  audit.record(auditEvent(request, { event: "forwarded", status, details: { region } }, state.store()), status >= 400);
}

function isAction(request: ApiRequest): boolean {
  return KEY_READS.has(request.endpoint) || (!READ_ONLY.has(request.endpoint) && hasEffect(request));
}

function runAction(request: ApiRequest, ports: HttpPorts, audit: AuditLog): Answer | Promise<Answer> {
  const { scope } = endpoints[request.endpoint].access;
  const needsNoPermission = scope === "none" || scope === "caller";
  const details = needsNoPermission ? loginDetails(request) : requestDetails(request);
  const received = audit.announce(
    auditEvent(request, { event: "received", details }, ports.state.store()),
    needsNoPermission,
  );
  if (!received.ok) return failed(received.failure);
  return observed(handlers[request.endpoint]({ ...request, auditDetails: details }, ports), (answer) => {
    const outcome = { ...outcomeOf(answer, details), received: received.value };
    const issuesToken = "AccessorID" in outcome.details;
    const isBudgeted = received.value === undefined && (needsNoPermission ? !issuesToken : outcome.event === "denied");
    audit.record(auditEvent(request, outcome, ports.state.store()), isBudgeted);
  });
}

/**
 * Returns the details of a request that needs no permission: only the auth method in its body. If other fields were
 * recorded, an anonymous caller could forge a line that says a token was issued to them.
 */
function loginDetails({ body }: ApiRequest): Details {
  const { AuthMethodName } = namesIn(body);
  return AuthMethodName === undefined ? {} : { AuthMethodName };
}

function requestDetails(request: ApiRequest): Details {
  const isPayload = request.endpoint === "job.dispatch.payload";
  return { ...queryDetails(request), ...(!isPayload && namesIn(request.body)) };
}

/** Describes the outcome of a request. The error message is left out, because it may quote the body. */
function outcomeOf(answer: Answer, details: Details): AuditOutcome {
  const status = statusOf(answer);
  if (status < 400)
    return { event: "succeeded", status, details: { ...details, ...(answer.kind === "json" && namesIn(answer.json)) } };
  if (status !== 403 || answer.kind !== "text")
    return { event: status === 401 || "refusedBy" in details ? "denied" : "failed", status, details };
  return { event: "denied", status, details: { ...details, reason: answer.headers?.["X-Drover-Hint"] ?? "" } };
}

function statusOf(answer: Answer): number {
  if (answer.kind === "upgrade") return 101;
  return ("status" in answer && answer.status) || 200;
}

function observed(answer: Answer | Promise<Answer>, observe: (answer: Answer) => void): Answer | Promise<Answer> {
  if (!(answer instanceof Promise)) {
    observe(answer);
    return answer;
  }
  return answer.then(
    (settled) => observed(settled, observe),
    (error: unknown) => {
      observe({ kind: "empty", status: 500 });
      throw error;
    },
  );
}
