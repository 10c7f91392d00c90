import type { Secret } from "#core/base";

/**
 * A query that Consul answers again when the result changes. Consul calls these blocking queries:
 * https://developer.hashicorp.com/consul/api-docs/features/blocking
 */
export interface BlockingQuery {
  /** The path below `/v1`, with its parts already URL-encoded. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  /**
   * The value that tells whether the result has changed. Most endpoints use an index. Endpoints that return the agent's
   * own state use a hash.
   */
  readonly by: "index" | "hash";
  /** Replaces the token of the transport. Only queries with the same token are shared. */
  readonly token?: Secret | undefined;
  /** The ACL rule that the query needs. If the token lacks the rule, the error names it. */
  readonly needs?: string;
}
