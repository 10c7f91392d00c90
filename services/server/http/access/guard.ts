import type { WebSocket } from "ws";
import { type Caller, permissionDenied, uncheckedCaller, unknownCaller } from "#core/acl";
import { type Access, endpoints, parseBool } from "#core/api";
import { err, type Failure, failure, failureOf, ok, type Result } from "#core/base";
import { Cancellation } from "../cancellation.ts";
import { closeWithFailure } from "../command-socket.ts";
import type { HttpPorts } from "../ports.ts";
import { indexHeaders } from "../read.ts";
import { type Answer, failed, type Reply, type Upgrade, writeHeaders } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { auditDenial, runAudited } from "./audited.ts";
import { Authenticator, type Credentials, EXPIRED } from "./authenticator.ts";
import { authorize, type Verdict } from "./authorize.ts";
import { onHandshake } from "./handshake.ts";

/** The interval at which open streams, commands and blocking queries are checked again. */
const RECHECK_MS = 700;
/**
 * The time between the close frame of a WebSocket and cutting its connection, in which the caller can read the reason.
 */
const CLOSE_MS = 100;
/** Each endpoint that takes a job needs one of these. */
const JOB_CAPABILITIES = ["submit-job", "register-job", "plan-job", "read-job"] as const;

/** The part of an HTTP response that the guard needs to end a stream. */
interface Connection {
  readonly destroyed: boolean;
  destroy(): void;
}

/** Checks every request before its handler runs, and again while it stays open. Nothing else calls a handler. */
export class Guard {
  readonly #ports: HttpPorts;
  readonly #authenticator: Authenticator;

  constructor(ports: HttpPorts) {
    this.#ports = ports;
    this.#authenticator = new Authenticator(ports);
  }

  /** Whether the credentials of a request must be checked. */
  authenticates({ endpoint }: ApiRequest, { isFromTask }: Credentials): boolean {
    return isFromTask || (this.#ports.aclEnabled && endpoints[endpoint].access.scope !== "none");
  }

  /** Only a handler that answers without a promise may accept a WebSocket, as the type `SocketHandler` demands. */
  answer(sent: ApiRequest, credentials: Credentials, connection: Connection): Answer | Promise<Answer> {
    const { kind } = endpoints[sent.endpoint];
    const mayEnd = this.authenticates(sent, credentials);
    if (mayEnd && kind === "websocket" && parseBool(sent.query("ws_handshake") ?? ""))
      return { kind: "upgrade", serve: (socket) => this.#awaitHandshake(socket, sent, credentials) };
    const check = (): Verdict => this.#check(sent, credentials);
    const verdict = check();
    const { request, refusal } = verdict;
    if (refusal) return this.#refuse(verdict, refusal);
    if (mayEnd && kind === "read" && request.options.minIndex > 0) return this.#wait(request, check);
    if (mayEnd && kind === "stream")
      this.#endOnRefusal(
        request.endpoint === "events.stream" ? () => unlessChanged(request, check()) : check,
        () => !connection.destroyed,
        () => connection.destroy(),
      );
    const reply = runAudited(request, this.#ports);
    if (reply instanceof Promise || reply.kind !== "upgrade" || !mayEnd) return reply;
    return { kind: "upgrade", serve: (socket) => this.#serve(socket, reply, check) };
  }

  /**
   * Checks a request without running its handler, for requests that are answered with the data of other regions.
   * Returns the request with its caller, or the reply that refuses it.
   */
  admit(sent: ApiRequest, credentials: Credentials): ApiRequest | Reply {
    const verdict = this.#check(sent, credentials);
    return verdict.refusal ? this.#refuse(verdict, verdict.refusal) : verdict.request;
  }

  /** Says whether the caller may send jobs in any namespace. If not, `answer` refuses without parsing the body. */
  maySendJobs(sent: ApiRequest, credentials: Credentials): boolean {
    const caller = this.#callerOf(sent, credentials);
    return caller.ok && JOB_CAPABILITIES.some((capability) => caller.value.permissions.inAnyNamespace(capability));
  }

  #check(sent: ApiRequest, credentials: Credentials): Verdict {
    const { aclEnabled, audit, state } = this.#ports;
    const caller = this.#callerOf(sent, credentials);
    if (!caller.ok) return { request: sent, refusal: caller.failure };
    const request = { ...sent, caller: caller.value };
    // Without access control, only the audit log needs to know which namespace a request is about.
    if (!aclEnabled && !audit) return { request };
    return authorize(endpoints[sent.endpoint].access satisfies Access, request, state.store());
  }

  #callerOf(sent: ApiRequest, credentials: Credentials): Result<Caller> {
    const { aclEnabled } = this.#ports;
    if (!this.authenticates(sent, credentials)) return ok(aclEnabled ? unknownCaller : uncheckedCaller);
    if (credentials.isFromTask && credentials.token === "")
      return err("unauthenticated", "Unauthorized", { hint: "send the identity of the task as a Bearer token" });
    const startMs = this.#ports.clock.monotonicMs();
    const caller = this.#authenticator.callerOf(credentials.token, sent);
    this.#ports.observer?.authenticated(startMs);
    return caller.ok && !aclEnabled ? ok(uncheckedCaller) : caller;
  }

  /**
   * Runs a blocking query. If the caller's permissions change meanwhile, the answer is discarded and the query runs
   * again without blocking.
   */
  async #wait(request: ApiRequest, check: () => Verdict): Promise<Answer> {
    const isOutdated = (now: Verdict): boolean => unlessChanged(request, now).refusal !== undefined;
    // The queries of nodes are rechecked only after a policy change, because thousands of them are open all the time
    // and each check reads the node's allocations. When a task ends, its node cancels the query itself.
    const isDue = request.nodeCredentials === undefined ? () => true : policyChanges(this.#ports);
    const cancellation = new Cancellation();
    request.cancellation.include(cancellation);
    let isInterrupted = false;
    const interrupt = (): void => {
      isInterrupted = true;
      cancellation.cancel();
    };
    let isWaiting = true;
    this.#repeat(
      () => isWaiting,
      () => isDue() && isOutdated(check()) && interrupt(),
      interrupt,
    );
    try {
      const reply = await runAudited({ ...request, cancellation }, this.#ports);
      const now = check();
      if (now.refusal) return this.#refuse(now, now.refusal);
      if (!isInterrupted && !isOutdated(now)) return reply;
      const options = { ...request.options, minIndex: 0 };
      return await runAudited({ ...now.request, options }, this.#ports);
    } finally {
      isWaiting = false;
    }
  }

  #awaitHandshake(socket: WebSocket, sent: ApiRequest, credentials: Credentials): void {
    onHandshake(socket, this.#ports, (token) => {
      const check = (): Verdict => this.#check(sent, { ...credentials, token: token || credentials.token });
      const verdict = check();
      const { request, refusal } = verdict;
      if (refusal) {
        this.#recordRefusal(verdict, refusal);
        return this.#close(socket, refusal);
      }
      const reply = runAudited(request, this.#ports) as Answer;
      if (reply.kind === "upgrade") this.#serve(socket, reply, check);
      else this.#close(socket, failure("bad_request", "text" in reply ? reply.text : "the request is invalid"));
    });
  }

  #serve(socket: WebSocket, { serve }: Upgrade, check: () => Verdict): void {
    this.#endOnRefusal(
      check,
      () => socket.readyState !== socket.CLOSED,
      (reason) => this.#close(socket, reason),
    );
    serve(socket);
  }

  /**
   * Closes a WebSocket, and cuts the connection soon after. A caller could otherwise ignore the close frame and keep
   * its command running.
   */
  #close(socket: WebSocket, reason: Failure): void {
    closeWithFailure(socket, reason);
    this.#ports.timers.after(CLOSE_MS, () => socket.terminate());
  }

  #endOnRefusal(check: () => Verdict, isOpen: () => boolean, end: (reason: Failure) => void): void {
    const recheck = (): void => {
      const verdict = check();
      if (!verdict.refusal) return;
      this.#recordRefusal(verdict, verdict.refusal);
      end(verdict.refusal);
    };
    this.#repeat(isOpen, recheck, end);
  }

  /**
   * Calls `recheck` regularly while the request is open. Polling covers every way to lose a permission: deletion,
   * expiry, changed policies, and the end of a task.
   */
  #repeat(isOpen: () => boolean, recheck: () => unknown, fail: (reason: Failure) => void): void {
    this.#ports.timers.after(RECHECK_MS, () => {
      if (!isOpen()) return;
      try {
        recheck();
        this.#repeat(isOpen, recheck, fail);
      } catch (error) {
        fail(failureOf(error));
      }
    });
  }

  #refuse(verdict: Verdict, refusal: Failure): Reply {
    this.#recordRefusal(verdict, refusal);
    return refusalReply(verdict.request, refusal, this.#ports);
  }

  #recordRefusal({ request, isMissing }: Verdict, refusal: Failure): void {
    if (!isMissing) auditDenial(request, refusal, this.#ports);
  }
}

/**
 * Turns a verdict into a refusal if the caller's permissions have changed, because a response that is in progress is
 * still filtered with the old permissions.
 */
function unlessChanged({ caller }: ApiRequest, now: Verdict): Verdict {
  if (now.refusal || now.request.caller.permissions.version === caller.permissions.version) return now;
  return { ...now, refusal: permissionDenied("the permissions of the token have changed; send the request again") };
}

/** Returns a function that says whether a policy has changed since its previous call. */
function policyChanges({ state }: HttpPorts): () => boolean {
  let index = state.store().tableIndex("acl_policy");
  return () => {
    const previous = index;
    index = state.store().tableIndex("acl_policy");
    return index !== previous;
  };
}

/** Returns the reply for a refusal. A few endpoints of Nomad's API use a special form. */
function refusalReply({ endpoint }: ApiRequest, refusal: Failure, ports: HttpPorts): Reply {
  if (endpoint === "acl.token.self" && refusal === EXPIRED)
    return failed({ ...refusal, code: "invalid", message: "ACL token expired" });
  const reply = failed(refusal);
  const withHeaders = (more: Reply["headers"]): Reply => ({ ...reply, headers: { ...reply.headers, ...more } });
  if (endpoint === "variable.put" || endpoint === "variable.delete") return withHeaders(writeHeaders(0));
  if (endpoint === "allocation.read" && refusal.code === "not_found") return withHeaders(indexHeaders(0, ports));
  if (endpoint !== "events.stream" || refusal.code !== "denied") return reply;
  return { kind: "json", json: "", headers: { ...reply.headers, "Cache-Control": "no-cache" } };
}
