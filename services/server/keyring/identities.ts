import { err, ok, type Result, uuidFrom } from "#core/base";
import {
  type Claims,
  type ConsulIdentities,
  consulToken,
  isConsulIdentity,
  inheritsForeignJobs,
  introductionClaims,
  introductionFault,
  nodeToken,
  type TokenDraft,
  type VaultIdentities,
  workloadToken,
} from "#core/keyring";
import type { Node, RootKey } from "#core/model";
import type { IdentityRequest } from "#core/rpc";
import type { Metrics } from "#core/telemetry";
import { signToken, verifiedClaims } from "./jwt.ts";
import type { KeyringPorts } from "./ports.ts";
import type { RootKeys } from "./root-keys.ts";

/**
 * Extra time that is added when the state records until when a key is in use. The record then covers the next tokens
 * too, so most tokens cause no write.
 */
const USE_MARGIN_MS = 600_000;
const WARNING_INTERVAL_MS = 60_000;
const ID_IN_USE = err("denied", "the id of this node belongs to a removed node with allocations in another pool", {
  hint: "wait until `drover system gc` has removed these allocations, or give the agent an empty data directory",
});
const INTRODUCTION_HINT =
  "create a token with `drover node intro create`, and give it to the agent with -client-intro-token";

export interface IdentityOptions {
  readonly consul?: ReadonlyMap<string, ConsulIdentities>;
  readonly region: string;
  readonly issuer: string | undefined;
  readonly vault?: VaultIdentities;
  readonly introduction: { readonly enforcement: string; readonly defaultTtlMs: number; readonly maxTtlMs: number };
}

interface IdentityPorts extends Omit<KeyringPorts, "wrapper" | "timers"> {
  readonly keys: RootKeys;
  readonly metrics?: Metrics;
  readonly identify: (nodeId: string, secretId: string) => Promise<Result<Node>>;
}

/** Signs the tokens of tasks and nodes on request. The server stores none of them. */
export class Identities {
  readonly #ports: IdentityPorts;
  readonly #options: IdentityOptions;
  #warnedAtMs = -Infinity;

  constructor(ports: IdentityPorts, options: IdentityOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get issuer(): string | undefined {
    return this.#options.issuer;
  }

  async sign({ credentials, workload }: IdentityRequest): Promise<Result<string>> {
    const node = await this.#ports.identify(credentials.nodeId, credentials.secretId.reveal("authenticate"));
    if (!node.ok) return node;
    const active = await this.#ports.keys.active();
    if (!active.ok) return active;
    // Report an unreadable key as a temporary failure, so that the node retries instead of failing its task. The leader
    // will soon replace the key.
    const readable = await this.#ports.keys.material.dataKey(active.value);
    if (!readable.ok) return err("unavailable", readable.failure.message, { hint: readable.failure.hint });
    if (workload && isConsulIdentity(workload.name)) {
      const login = consulToken(this.#ports.store(), node.value, workload, this.#options);
      if (!login.ok) return login;
      return login.value ? this.#signExpiring(login.value, active.value) : ok("");
    }
    if (!workload) return this.#signNode(node.value, active.value);
    const draft = workloadToken(this.#ports.store(), node.value, workload, this.#options.region, this.#options.vault);
    if (!draft.ok) return draft;
    if (draft.value.ttlMs > 0) return this.#signExpiring(draft.value, active.value);
    return this.#signLasting(draft.value.claims, draft.value.createIndex, active.value);
  }

  /** Creates a token with which nodes may join a pool. A lifetime of 0 stands for the default. */
  async introduce(pool: string, name: string, wantedTtlMs: number): Promise<Result<string>> {
    const { region, introduction } = this.#options;
    const ttlMs = Math.min(wantedTtlMs || introduction.defaultTtlMs, introduction.maxTtlMs);
    const active = await this.#ports.keys.active();
    return active.ok
      ? this.#signExpiring({ claims: introductionClaims(region, pool, name), ttlMs }, active.value)
      : active;
  }

  /** Checks the introduction of a node that is new to the region or to its pool. */
  admit(node: Node, token: string): Result<void> {
    const { store, clock, logger } = this.#ports;
    const { enforcement } = this.#options.introduction;
    if (enforcement === "none" || store().nodes.get(node.id)?.nodePool === node.nodePool) return ok(undefined);
    const fault = this.#introductionFault(node, token);
    if (fault === undefined)
      return enforcement === "strict" && inheritsForeignJobs(store(), node) ? ID_IN_USE : ok(undefined);
    this.#ports.metrics?.count("nomad.nomad.client.introduction_violation_num");
    const verdict = enforcement === "warn" ? "is admitted although" : "is refused because";
    const message = `node ${JSON.stringify(node.name)} ${verdict} ${fault}`;
    // Limit the rate of warnings, because thousands of nodes may join at once, and a refused node keeps trying.
    const isRepeated = clock.monotonicMs() < this.#warnedAtMs + WARNING_INTERVAL_MS;
    if (!isRepeated) this.#warnedAtMs = clock.monotonicMs();
    logger.log(isRepeated ? "debug" : "warn", message, { hint: INTRODUCTION_HINT });
    return enforcement === "warn" ? ok(undefined) : err("denied", message, { hint: INTRODUCTION_HINT });
  }

  #introductionFault(node: Node, token: string): string | undefined {
    if (token === "") return "it has no introduction token";
    const claims = verifiedClaims(token, this.#ports.store().rootKeys.all);
    if (!claims) return "its introduction token was not signed by this region";
    return introductionFault(claims, node, this.#options.region, this.#ports.clock.nowMs());
  }

  /** Signs the identity of a node, and records the key in the node's row, which keeps the key from being removed. */
  async #signNode(node: Node, key: RootKey): Promise<Result<string>> {
    const { store, propose } = this.#ports;
    const token = await this.#signWith(key, nodeToken(store(), node, this.#options.region));
    if (!token.ok || node.identitySigningKeyId === key.keyId) return token;
    const written = await propose({ name: "nodeKeyChange", payload: { nodeId: node.id, keyId: key.keyId } });
    return written.ok ? token : written;
  }

  async #signExpiring(draft: TokenDraft, key: RootKey): Promise<Result<string>> {
    const token = await this.#signWith(key, draft);
    if (!token.ok) return token;
    const untilMs = expiry(this.#ports.clock.nowMs(), draft.ttlMs) * 1000;
    const recorded = await this.#ports.keys.recordUse(key, ({ signedUntilMs }) => signedUntilMs >= untilMs, {
      signedUntilMs: untilMs + USE_MARGIN_MS,
    });
    return recorded.ok ? token : recorded;
  }

  /**
   * Signs a token that never expires. It uses the key that was active when the allocation was created, so that each
   * allocation keeps only one key alive. If that key cannot be read, it uses the active one.
   */
  async #signLasting(claims: Claims, createIndex: number, active: RootKey): Promise<Result<string>> {
    const { store, keys } = this.#ports;
    const own = store().rootKeys.activeAt(createIndex) ?? active;
    const key = (await keys.material.dataKey(own)).ok ? own : active;
    const recorded = await keys.recordUse(key, ({ signsFromIndex }) => signsFromIndex <= createIndex, {
      signsFromIndex: 0,
    });
    return recorded.ok ? this.#signWith(key, { claims, ttlMs: 0 }) : recorded;
  }

  async #signWith(key: RootKey, { claims, ttlMs }: TokenDraft): Promise<Result<string>> {
    const { keys, clock, random } = this.#ports;
    const signer = await keys.signerOf(key);
    const privateKey = signer.ok ? await keys.material.privateKey(key, signer.value) : signer;
    if (!privateKey.ok) return privateKey;
    const nowMs = clock.nowMs();
    const issued = Math.floor(nowMs / 1000);
    const times = { iat: issued, nbf: issued, exp: ttlMs > 0 ? expiry(nowMs, ttlMs) : undefined };
    return signToken({ ...claims, ...times, iss: this.issuer, jti: uuidFrom(random) }, key.keyId, privateKey.value);
  }
}

/** Returns the claim `exp`, which counts whole seconds. */
function expiry(nowMs: number, ttlMs: number): number {
  return Math.floor(nowMs / 1000) + Math.ceil(ttlMs / 1000);
}
