import { createHash } from "node:crypto";
import { err, ok, orThrow, type Result } from "#core/base";
import {
  type EngineMount,
  isLogin,
  secretTermOf,
  mayLease,
  normalSecretPath,
  type SecretRequest,
  splitSecretPath,
  type VaultBody,
  vaultCallFor,
} from "#core/leases";
import { encodeValue, parseJson } from "#core/wire";
import { Queues } from "#client/waiting";
import { ENDED } from "./cluster.ts";
import type { VaultCall, VaultCaller } from "./contract.ts";
import type { Grant } from "./grant.ts";
import { logIn, type SessionScope } from "./login.ts";
import type { LeaseSource } from "./records.ts";
import type { TaskToken } from "./token.ts";

export const LOGGING_IN: Result<never> = err("unavailable", "the task is logging in to Vault again");
/**
 * Templates must not log in when the node has a client certificate. Vault's `cert` auth method ignores the token of a
 * request, and would give the job a token with the node's permissions.
 */
const NO_LOGIN = err(
  "invalid",
  "a template cannot log in, because it would use the client certificate of the node; use vault.role instead",
);

/** An answer from Vault. It has a grant if repeating the request would return a different secret. */
export interface Reading {
  readonly body: VaultBody;
  readonly grant?: Grant;
}

/** Gets secrets with the permissions of one task. */
export class SecretReader {
  readonly #scope: SessionScope;
  readonly #token: TaskToken;
  readonly #mounts: EngineMount[] = [];
  readonly #lookups = new Queues();

  constructor(scope: SessionScope, token: TaskToken) {
    this.#scope = scope;
    this.#token = token;
  }

  /** Returns the key that identifies a request. It is a hash, because parameters may be large. */
  keyOf({ kind, path, parameters = {} }: SecretRequest): string {
    const sorted = Object.entries(parameters).sort(([left], [right]) => (left < right ? -1 : 1));
    const parts = [this.#scope.cluster.config.name, this.#scope.namespace, kind, normalSecretPath(path), sorted];
    return createHash("sha256").update(JSON.stringify(parts)).digest("base64url");
  }

  /** Returns the newest stored answer that the task has received, even if it has expired. */
  held(key: string): Required<Reading> | undefined {
    const grant = this.#scope.manager.heldBy(this.#scope.task.name, key);
    return grant && readingOf(grant);
  }

  /**
   * Reads a secret. `isUnleased` means that an earlier answer had no lease, so the request needs no separate token (see
   * `#lease`).
   */
  async read(request: SecretRequest, key: string, isUnleased: boolean): Promise<Result<Reading>> {
    const held = this.held(key);
    if (held?.grant.isUsable === false) await held.grant.tryLastRenewal();
    if (held?.grant.isUsable) return ok(held);
    held?.grant.retire();
    const token = this.#token.grant;
    if (!token) return this.#withoutToken();
    const read = await this.#ask(request, key, token.caller, isUnleased);
    if (read.ok || read.failure.code !== "denied" || this.#scope.task.block.allowTokenExpiration) return read;
    await this.#token.verify();
    return token.isUsable ? read : this.#withoutToken();
  }

  #withoutToken(): Result<never> {
    const { failure } = this.#token;
    return failure ? err("unavailable", `the task cannot log in to Vault: ${failure.message}`) : LOGGING_IN;
  }

  async #ask(request: SecretRequest, key: string, caller: VaultCaller, isUnleased: boolean): Promise<Result<Reading>> {
    const { manager, cluster } = this.#scope;
    const target = splitSecretPath(request.path);
    if (!target.ok) return target;
    const mount = await this.#lookups.run("", () => this.#mountOf(target.value.path, caller));
    if (!mount.ok) return mount;
    const call = { ...caller, ...vaultCallFor(request, target.value, mount.value) };
    if (cluster.config.hasClientCertificate && isLogin(call)) return NO_LOGIN;
    const needsToken = !isUnleased && mayLease(request, mount.value);
    const source = { mount: mount.value?.path ?? "", path: call.path };
    if (!needsToken && call.method === "GET") return this.#fetch(key, call, source);
    return manager.requests.run(cluster.config.name, async () => {
      const existing = await this.#existing(key, call);
      return (
        existing ?? manager.makeRoom() ?? (needsToken ? this.#lease(key, call, source) : this.#fetch(key, call, source))
      );
    });
  }

  async #mountOf(path: string, caller: VaultCaller): Promise<Result<EngineMount | undefined>> {
    const contains = (mount: EngineMount): boolean => `${path}/`.startsWith(mount.path);
    const known = this.#mounts.find(contains);
    if (known) return ok(known);
    const found = await this.#send({ ...caller, method: "GET", path: `sys/internal/ui/mounts/${path}` });
    // Ignore a refused lookup, because the request for the secret itself will fail with a clearer error.
    if (!found.ok) return ["denied", "not_found"].includes(found.failure.code) ? ok(undefined) : found;
    const mount = found.value.data as EngineMount | null | undefined;
    if (!mount || !contains(mount)) return ok(undefined);
    this.#mounts.push(mount);
    return ok(mount);
  }

  /**
   * Shares the lease of another task if Vault confirms that this task may read the path. A request with parameters is never
   * shared, because a policy can restrict parameters, and the capabilities do not show that.
   */
  async #existing(key: string, call: VaultCall): Promise<Result<Reading> | undefined> {
    const { manager, task, signal } = this.#scope;
    const held = this.held(key);
    if (held?.grant.isUsable) return ok(held);
    const lease = call.method === "GET" && !call.query ? manager.leaseFor(key) : undefined;
    if (!lease) return undefined;
    const json = { paths: [call.path] };
    const allowed = await this.#send({ ...call, method: "POST", path: "sys/capabilities-self", json });
    if (!allowed.ok) return allowed;
    if (signal.aborted) return ENDED;
    if (![allowed.value.data?.["capabilities"]].flat().includes("read") || !lease.isUsable) return undefined;
    lease.change({ holders: [...lease.record.holders, task.name] });
    return ok(readingOf(lease));
  }

  /**
   * Requests a lease with a token of its own, which is stored before the request is sent. Revoking that token revokes the
   * lease even if the answer was lost. See docs/decisions/0110-one-token-for-each-lease.md.
   */
  async #lease(key: string, call: VaultCall, source: LeaseSource): Promise<Result<Reading>> {
    const own = await logIn(this.#scope, key, source);
    // A new login needs an identity that the servers sign. If they are unreachable, use the task's existing token, so
    // that secrets still rotate.
    if (!own.ok) return own.failure.code === "no_leader" ? this.#fetch(key, call, source) : own;
    const read = await this.#fetch(key, { ...call, ...own.value.caller }, source, own.value);
    void this.#scope.manager.maintain(own.value);
    return read;
  }

  async #fetch(key: string, call: VaultCall, source: LeaseSource, own?: Grant): Promise<Result<Reading>> {
    const { cluster, manager, task, namespace, signal } = this.#scope;
    const answer = await this.#send(call);
    if (!answer.ok) return answer.failure.code === "denied" ? this.#denial(answer.failure.message) : answer;
    if (signal.aborted) return ENDED;
    const body = answer.value;
    if (!body.lease_id && call.method === "GET") return ok({ body });
    const endsWithToken = Boolean(body.lease_id || body.auth);
    const token = endsWithToken ? call.token.reveal("disk") : "";
    const grant =
      own && endsWithToken ? own : manager.add(cluster, { key, namespace, token, source, isBorrowed: true });
    const secretTerm = secretTermOf(body, cluster.ports.clock.nowMs());
    grant.change({ holders: [task.name], body: encodeValue(body), leaseId: body.lease_id, secretTerm });
    if (grant !== own) void manager.maintain(grant);
    return ok({ body, grant });
  }

  #denial(message: string): Result<never> {
    const name = this.#token.grant?.record.role;
    const role = name ? `the role ${JSON.stringify(name)}` : "the task's role";
    return err("denied", `${message}; allow this path in a policy of ${role}, or name another role in the vault block`);
  }

  #send(call: VaultCall): Promise<Result<VaultBody>> {
    return this.#scope.cluster.request(this.#scope.manager.allocId, call, this.#scope.signal);
  }
}

function readingOf(grant: Grant): Required<Reading> {
  return { grant, body: orThrow(parseJson(grant.record.body ?? "{}")) as VaultBody };
}
