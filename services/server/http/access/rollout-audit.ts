import { type Caller, unknownCaller } from "#core/acl";
import { httpStatus, type Result } from "#core/base";
import { partOf, type Rollout } from "#core/model";
import type { JobWish, VettedJob } from "#core/rollout";
import type { AuditLog } from "#server/audit";
import { noteVerdict } from "../handlers/submitter.ts";
import type { HttpPorts } from "../ports.ts";
import { type AuditedRequest, auditEvent, type AuditOutcome, type Details } from "./audit-event.ts";

type Ports = Pick<HttpPorts, "state" | "regionalJobs" | "region">;
type Change = Pick<JobWish, "namespace" | "jobId" | "operation">;

/** The lines name the requests that would make the same changes, so that searches and filters find them too. */
const requests = {
  register: { endpoint: "job.update", method: "PUT" },
  revert: { endpoint: "job.revert", method: "PUT" },
  stop: { endpoint: "job.deregister", method: "DELETE" },
  purge: { endpoint: "job.deregister", method: "DELETE" },
} as const;

/** Records the changes of multi-region jobs that reach this region from another one, and so pass no HTTP handler here. */
export class RolloutAudit {
  readonly #log: AuditLog;
  readonly #ports: Ports;
  /** Several regions may report a rollout at the same time, and only the first report commits it. */
  readonly #learning = new Set<string>();

  constructor(log: AuditLog, ports: Ports) {
    this.#log = log;
    this.#ports = ports;
  }

  /** Checks a wish from the region `from`, and records who has asked and what this region has answered. */
  async vet(wish: JobWish, from: string): Promise<Result<VettedJob>> {
    const { regionalJobs, state } = this.#ports;
    const caller = regionalJobs.callerOf(wish.credential);
    // A region that the job no longer lists gets a registration without a job.
    const change: Change = wish.job === "" && wish.operation !== "purge" ? { ...wish, operation: "stop" } : wish;
    const request = requestOf(change, from, caller.ok ? caller.value : unknownCaller);
    const details = detailsOf(change);
    const received = this.#log.announce(auditEvent(request, { event: "received", details }, state.store()), false);
    if (!received.ok) return received;
    const vetted = await regionalJobs.vetForeign(wish, (verdict) => noteVerdict({ auditDetails: details }, verdict));
    const outcome = { ...outcomeOf(vetted, details), received: received.value };
    const isBudgeted = received.value === undefined && outcome.event === "denied";
    this.#log.record(auditEvent(request, outcome, state.store()), isBudgeted);
    return vetted;
  }

  /** Runs the write that stores a report about a rollout, and records the rollout if it is new here. */
  async learn<T>(rollout: Rollout, write: () => Promise<T>): Promise<T> {
    const { state, region } = this.#ports;
    const { id, namespace, jobId, coordinator, version } = rollout;
    const isCommitted = (): boolean => state.store().rollouts.get(namespace, jobId)?.rollout?.id === id;
    if (coordinator === region || isCommitted() || this.#learning.has(id)) return write();
    this.#learning.add(id);
    const written = await write().finally(() => this.#learning.delete(id));
    const part = partOf(rollout, region);
    if (!part || !isCommitted()) return written;
    const change: Change = {
      namespace,
      jobId,
      operation: part.purges ? "purge" : part.isLeaving ? "stop" : "register",
    };
    const details = { ...detailsOf(change), RolloutID: id, version: String(version) };
    const event = auditEvent(
      requestOf(change, coordinator, unknownCaller),
      { event: "committed", details },
      state.store(),
    );
    this.#log.record({ ...event, caller: { ...event.caller, kind: "region", accessor: "", name: coordinator } }, false);
    return written;
  }
}

function requestOf({ namespace, jobId, operation }: Change, from: string, caller: Caller): AuditedRequest {
  return { ...requests[operation], params: { id: jobId }, namespace, address: `@${from}`, caller };
}

function detailsOf({ jobId, operation }: Change): Details {
  return { job: jobId, ...(operation === "purge" && { purge: "true" }) };
}

/** The message of a failure is left out, because it may quote the job. */
function outcomeOf(vetted: Result<VettedJob>, details: Details): AuditOutcome {
  if (vetted.ok) return { event: "accepted", details };
  const { code, hint = "" } = vetted.failure;
  const status = httpStatus(code);
  if (code === "denied" || code === "unauthenticated")
    return { event: "denied", status, details: { ...details, reason: hint } };
  return { event: "refusedBy" in details ? "denied" : "failed", status, details };
}
