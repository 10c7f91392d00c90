import { randomUUID } from "node:crypto";
import { until } from "#test/support";
import { type Credentials, withToken } from "./api.ts";
import { clausesOf, GRANTS, IN_NAMESPACE, policiesFor, READ, ruleFor, SCALE, withImplied, WRITE } from "./grants.ts";
import type { Region } from "./region.ts";
import type { Row } from "./table.ts";

export interface Caller {
  readonly name: string;
  readonly credentials: Credentials;
  /** The caller is expected to have these grants in the namespace `team` and in the region. */
  readonly grants: ReadonlySet<string>;
  /** Limits the rows that the caller tries. */
  readonly tries?: (row: Row) => boolean;
  /** The caller names this namespace in its query, although the object is in `team`. */
  readonly claimedNamespace?: string;
}

const NODE_HEADER = "x-drover-node";
const VALID = ["is:valid"];
const TOKEN = [...VALID, "is:token"];
const WORKLOAD = [...VALID, "read-services"];

export function caller(name: string, proof: string | Credentials, grants: readonly string[] = []): Caller {
  return {
    name,
    credentials: typeof proof === "string" ? withToken(proof) : proof,
    grants: new Set(withImplied(grants)),
  };
}

/**
 * Whether only nodes may use an endpoint. Others are refused even with a management token or without access control.
 */
export function isForNodes({ needs }: Row): boolean {
  return needs.startsWith("is:node-");
}

export function isAllowed({ grants }: Caller, row: Row): boolean {
  if (grants.has("is:management") && !isForNodes(row)) return true;
  return clausesOf(row.needs).every((clause) => clause.some((grant) => grants.has(grant)));
}

/** Creates the callers that can exist before the bootstrap. */
export async function callersWithoutTokens(region: Region): Promise<Caller[]> {
  const node = await region.addNode();
  return [
    caller("no token", {}, VALID),
    caller("unknown token", randomUUID()),
    caller("malformed token", "open sesame"),
    caller("workload", await region.workloadIdentity("placed"), [...WORKLOAD, "is:placed-job"]),
    caller("workload with a longer name", await region.workloadIdentity("placed-2"), WORKLOAD),
    caller("workload of another namespace", await region.workloadIdentity("placed", "default"), VALID),
    caller("node identity", await region.nodeIdentity(node), VALID),
    caller("node secret", { [NODE_HEADER]: `${node.id}:${node.secretId.reveal("authenticate")}` }, [
      ...VALID,
      "is:node-secret",
    ]),
    caller("wrong node secret", { [NODE_HEADER]: `${region.silentNode.id}:${randomUUID()}` }),
    caller("introduction token", await region.introduction()),
  ];
}

/** Creates the callers that need tokens or policies. Tokens with the same rules share their policies. */
export class TokenCallers {
  readonly #region: Region;
  readonly #policies = new Map<string, Promise<string>>();

  constructor(region: Region) {
    this.#region = region;
  }

  /** Creates callers with an expired token, a deleted token and an accessor id, all from management tokens. */
  async invalid(): Promise<Caller[]> {
    const create = (more = {}) => this.#region.token([], { Type: "management", ...more });
    const [expired, deleted, kept] = await Promise.all([create({ ExpirationTTL: "200ms" }), create(), create()]);
    const expiryMs = Date.now() + 200;
    // Use both tokens once, so that an agent that caches tokens has them in its cache.
    for (const { SecretID } of [expired, deleted]) await this.#region.client.get("/v1/agent/self", withToken(SecretID));
    await this.#region.manage("DELETE", `/v1/acl/token/${deleted.AccessorID}`);
    await until("the token has expired", () => Date.now() > expiryMs);
    return [
      caller("expired token", expired.SecretID),
      caller("deleted token", deleted.SecretID),
      caller("accessor id", kept.AccessorID),
    ];
  }

  /** Creates callers that have valid tokens, but no permissions in the namespace `team`. */
  async outsiders(): Promise<Caller[]> {
    const elsewhere = ["default", "tea", "team-*"].flatMap((name) => policiesFor(IN_NAMESPACE, name));
    const other = await this.#holder("other namespaces", [], elsewhere);
    const denials = [...new Set(GRANTS.map((grant) => ruleFor(grant.replace(/[^:]+$/, "deny"))))];
    return [
      await this.#holder("deny", [], [...policiesFor(GRANTS), ...denials]),
      await this.#holder(
        "deny within a wildcard",
        [],
        [...policiesFor(IN_NAMESPACE, "*"), 'namespace "team" { policy = "deny" }'],
      ),
      await this.#holder("empty policy", []),
      other,
      {
        ...other,
        name: "claims its own namespace",
        claimedNamespace: "default",
        tries: ({ isById }) => isById === true,
      },
    ];
  }

  async members(): Promise<Caller[]> {
    const region = this.#region;
    const short = (policy: string, grants: readonly string[]) =>
      this.#holder(`policy ${policy}`, grants, [`namespace "te*" { policy = "${policy}" }`]);
    const Policies = (await this.#names(policiesFor(GRANTS))).map((Name) => ({ Name }));
    const { ID } = await region.put("/v1/acl/role", { Name: "everything", Policies });
    const viaRole = await region.token([], { Roles: [{ ID }] });
    const bearer = await region.token([ruleFor("node:read")]);
    await region.policy(ruleFor("read-job"), { JobACL: { Namespace: "team", JobID: "place" } });
    return [
      await short("read", READ),
      await short("write", WRITE),
      await short("scale", SCALE),
      caller("everything via a role", viaRole.SecretID, [...TOKEN, ...GRANTS]),
      caller("bearer token", { authorization: `Bearer ${bearer.SecretID}` }, [...TOKEN, "node:read"]),
      caller("workload with a policy", await region.workloadIdentity("place"), [...WORKLOAD, "read-job"]),
    ];
  }

  singles(): Promise<Caller[]> {
    return Promise.all(GRANTS.map((grant) => this.#holder(`only ${grant}`, [grant])));
  }

  /**
   * For each requirement, creates the strongest tokens that fail it, and the weakest that meets all its clauses. These
   * callers try only the rows with that requirement: nearly all other rows would allow them, and allowed writes are
   * slow.
   */
  borderline(rows: readonly Row[]): Promise<Caller[]> {
    const callers = [...new Set(rows.map(({ needs }) => needs))].flatMap((needs) => {
      const clauses = clausesOf(needs);
      const made = clauses.map((clause) => {
        const others = GRANTS.filter((grant) => !withImplied([grant]).some((each) => clause.includes(each)));
        return this.#holder(`all but ${clause.join(", ")}`, others);
      });
      if (clauses.length > 1)
        made.push(
          this.#holder(
            "just enough",
            clauses.flatMap((clause) => clause.slice(-1)),
          ),
        );
      return made.map(async (each) => Object.assign(await each, { tries: (row: Row) => row.needs === needs }));
    });
    return Promise.all(callers);
  }

  async #holder(name: string, grants: readonly string[], rules = policiesFor(grants)): Promise<Caller> {
    const { SecretID } = await this.#region.token([], { Policies: await this.#names(rules) });
    return caller(name, SecretID, [...TOKEN, ...grants]);
  }

  #names(policies: readonly string[]): Promise<string[]> {
    return Promise.all(
      policies.map((rules) => {
        const name = this.#policies.get(rules) ?? this.#region.policy(rules);
        this.#policies.set(rules, name);
        return name;
      }),
    );
  }
}
