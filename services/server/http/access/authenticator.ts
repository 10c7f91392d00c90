import type { IncomingHttpHeaders } from "node:http";
import { type Caller, Callers, permissionDenied } from "#core/acl";
import { type Failure, ok, type Result } from "#core/base";
import { type Claims, holderOf, mayUseIdentity } from "#core/keyring";
import type { Node } from "#core/model";
import type { Store } from "#core/store";
import { hasExpired } from "#core/tokens";
import { verifiedClaims } from "#server/keyring";
import { hashSecret } from "#server/tokens";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";

/** The maximum size of the cache of identities whose signatures have been verified. */
const VERIFIED_MAX = 4096;

/** Marks the requests that come from the socket of a task. */
export const TASK_HEADER = "x-drover-task-api";

export const EXPIRED: Failure = permissionDenied(
  "the token has expired; get a new one, for example with `drover login`",
);

/** The token of a request and where it came from. Handlers do not get this, so they cannot leak a token. */
export interface Credentials {
  readonly token: string;
  /** Requests from the socket of a task need a token even while access control is off. */
  readonly isFromTask: boolean;
}

export function credentialsOf(headers: IncomingHttpHeaders): Credentials {
  const token = headers["x-nomad-token"]?.toString() || /^bearer +(.*)$/is.exec(headers.authorization ?? "")?.[1];
  return { token: token ?? "", isFromTask: headers[TASK_HEADER] !== undefined };
}

/**
 * Whether a token is unknown here, and may be a global token that has not been replicated yet. Signed identities, which
 * contain dots, are excluded because they are never replicated.
 */
export function isUnknownSecret(token: string, { tokens }: Store): boolean {
  return token !== "" && !token.includes(".") && !tokens.withSecretHash(hashSecret(token));
}

/** Finds out who has sent a request. A wrong token is refused, and never treated like a missing one. */
export class Authenticator {
  readonly #ports: HttpPorts;
  readonly #callers = new Callers();
  readonly #verified = new Map<string, Claims>();
  #keysIndex = 0;

  constructor(ports: HttpPorts) {
    this.#ports = ports;
  }

  callerOf(token: string, { nodeCredentials, query }: Pick<ApiRequest, "nodeCredentials" | "query">): Result<Caller> {
    const store = this.#ports.state.store();
    if (token !== "" && nodeCredentials !== undefined) return refuse("send either a token or the secret of a node");
    if (token !== "") return token.includes(".") ? this.#ofIdentity(store, token) : this.#ofSecret(store, token);
    if (nodeCredentials === undefined) return ok(this.#callers.anonymous(store));
    const node = nodeWith(store, nodeCredentials);
    if (!node) return refuse("node secret ID does not match");
    return query("for_task") === undefined ? ok(this.#callers.ofNode(store, node)) : this.#ofTaskOn(store, node, query);
  }

  #ofSecret(store: Store, secret: string): Result<Caller> {
    const token = store.tokens.withSecretHash(hashSecret(secret));
    if (!token) return refuse("the token is unknown or was deleted; send its Secret ID, not its Accessor ID");
    if (hasExpired(token, this.#ports.clock.nowMs())) return { ok: false, failure: EXPIRED };
    return ok(this.#callers.ofToken(store, token));
  }

  #ofIdentity(store: Store, token: string): Result<Caller> {
    const claims = this.#claimsOf(store, token);
    if (!claims) return refuse("the identity was not signed by a key of this region");
    const holder = holderOf(store, claims, this.#ports.region, this.#ports.clock.nowMs());
    if (!holder.ok) return refuse(holder.failure.message);
    const { value } = holder;
    return ok(
      "node" in value ? this.#callers.ofNode(store, value.node) : this.#callers.ofTask(store, value.slot, value.task),
    );
  }

  #claimsOf(store: Store, token: string): Claims | undefined {
    const keysIndex = store.tableIndex("root_keys");
    if (keysIndex !== this.#keysIndex || this.#verified.size >= VERIFIED_MAX) this.#verified.clear();
    this.#keysIndex = keysIndex;
    const hash = hashSecret(token);
    const claims = this.#verified.get(hash) ?? verifiedClaims(token, store.rootKeys.all);
    if (claims) this.#verified.set(hash, claims);
    return claims;
  }

  /**
   * Returns the caller for a node that acts for one of its tasks, as it does to render templates. This avoids signing
   * an identity for each task.
   */
  #ofTaskOn(store: Store, node: Node, query: ApiRequest["query"]): Result<Caller> {
    const { allocations, nodes } = store;
    const [namespace, jobId, groupName, task = ""] = ["namespace", "for_job", "for_group", "for_task"].map(query);
    const slot = allocations.ofNode(nodes.slotOf(node.id)).find((each) => {
      const { job, group } = allocations.versionAt(each);
      const isNamed = job.namespace === namespace && job.id === jobId && group.name === groupName;
      return isNamed && mayUseIdentity(store, each, task);
    });
    return slot === undefined ? refuse("the node does not run this task") : ok(this.#callers.ofTask(store, slot, task));
  }
}

/** Finds the node that has these credentials: its id and its secret, separated by a colon. */
export function nodeWith(store: Store, credentials: string): Node | undefined {
  const [nodeId = "", secret = ""] = credentials.split(":");
  const node = store.nodes.get(nodeId);
  // Hashes are compared, so that the time of the comparison reveals nothing about the secret.
  return node && hashSecret(node.secretId.reveal("authenticate")) === hashSecret(secret) ? node : undefined;
}

function refuse(hint: string): Result<never> {
  return { ok: false, failure: permissionDenied(hint) };
}
