import { type Clock, ok, type Result } from "#core/base";
import type { WorkloadName } from "#core/rpc";
import type { NodeCredentials, ServerLink } from "#client/link";
import { Queues } from "#client/waiting";

interface NodeClaims {
  readonly iat: number;
  readonly exp: number;
}

/** Gets signed identities from the servers, for this node and for its tasks. */
export class NodeTokens {
  readonly #link: ServerLink;
  readonly #credentials: NodeCredentials;
  readonly #clock: Clock;
  readonly #queues = new Queues();
  #claims: NodeClaims | undefined;

  constructor(link: ServerLink, credentials: NodeCredentials, clock: Clock) {
    this.#link = link;
    this.#credentials = credentials;
    this.#clock = clock;
  }

  /**
   * Asks the servers to sign an identity. Requests are sent one at a time, because heartbeats use the same stream and
   * must not queue behind them.
   */
  sign(workload: WorkloadName | null, signal: AbortSignal): Promise<Result<string>> {
    return this.#queues.run("", () => this.#link.signIdentity({ credentials: this.#credentials, workload }, signal));
  }

  /** Returns the claims of the node's identity, which is renewed first if half of its life is over. */
  async claims(signal: AbortSignal): Promise<Result<NodeClaims>> {
    const held = this.#claims;
    return held && this.#clock.nowMs() / 1000 < (held.iat + held.exp) / 2 ? ok(held) : this.renew(signal);
  }

  async renew(signal: AbortSignal): Promise<Result<NodeClaims>> {
    const token = await this.sign(null, signal);
    if (!token.ok) return token;
    this.#claims = JSON.parse(Buffer.from(token.value.split(".")[1] ?? "", "base64url").toString()) as NodeClaims;
    return ok(this.#claims);
  }
}
