import { generateKeyPairSync } from "node:crypto";
import { backoffMs, type Result, Secret, type TimerHandle } from "#core/base";
import { MeshCertificate, MeshSignRequest } from "#core/model";
import { decodeJson, encodeJson, parseJson } from "#core/wire";
import type { Certificate } from "#integrations/envoy";
import type { Feed } from "./feed.ts";
import { type Followed, type NativePorts, SharedValue } from "./followed.ts";

const SIGN_TIMEOUT_MS = 15_000;
const RETRY = { firstMs: 250, longestMs: 15_000 };
/**
 * After a root rotation, the nodes spread their renewals over this time. The shorter one applies after a revocation.
 */
const ROTATION_SPREAD_MS = 10_000;
const REVOCATION_SPREAD_MS = 1_000;

export const ROOTS = { topic: "roots", namespace: "", name: "", detail: "" } as const;

export interface Roots {
  readonly TrustDomain: string;
  readonly Roots: readonly { readonly ID: string; readonly RootCert: string }[];
}

/** The certificates of a node's services. Their private keys are generated here, and never leave the node. */
export class Leaves {
  readonly #ports: NativePorts;
  readonly #feed: Feed;
  readonly #leaves = new Map<string, Leaf>();
  /** The last request of each namespace that has any under way. */
  readonly #requests = new Map<string, Promise<unknown>>();

  constructor(ports: NativePorts, feed: Feed) {
    this.#ports = ports;
    this.#feed = feed;
  }

  follow(namespace: string, service: string, changed: () => void): Followed<Certificate> {
    const key = `${namespace}/${service}`;
    const sign = (publicKey: string, signal: AbortSignal) =>
      this.#signInTurn({ namespace, service, publicKey }, signal);
    const leaf = this.#leaves.get(key) ?? new Leaf(this.#ports, this.#feed, sign, () => this.#leaves.delete(key));
    this.#leaves.set(key, leaf);
    return leaf.shared.follow(changed);
  }

  /**
   * Sends the requests of a namespace one at a time, so that one node cannot take all its places at the server. They do
   * not wait for those of other namespaces, which the server may hold back.
   */
  #signInTurn(request: MeshSignRequest, signal: AbortSignal): Promise<Result<MeshCertificate>> {
    const { namespace } = request;
    const signed = Promise.resolve(this.#requests.get(namespace)).then(() => this.#sign(request, signal));
    this.#requests.set(namespace, signed);
    return signed.finally(() => this.#requests.get(namespace) === signed && this.#requests.delete(namespace));
  }

  async #sign(request: MeshSignRequest, signal: AbortSignal): Promise<Result<MeshCertificate>> {
    const late = new AbortController();
    const timer = this.#ports.timers.after(SIGN_TIMEOUT_MS, () => late.abort());
    const body = encodeJson(MeshSignRequest, request);
    const answer = await this.#ports.post("/v1/mesh/ca/sign", body, AbortSignal.any([signal, late.signal]));
    timer.cancel();
    const parsed = answer.ok ? parseJson(answer.value) : answer;
    return parsed.ok ? decodeJson(MeshCertificate, parsed.value) : parsed;
  }
}

type Sign = (publicKey: string, signal: AbortSignal) => Promise<Result<MeshCertificate>>;

/** Keeps the certificate of one service fresh. */
class Leaf {
  readonly shared: SharedValue<Certificate>;
  readonly #ports: NativePorts;
  readonly #sign: Sign;
  readonly #roots: Followed<Roots>;
  readonly #ended = new AbortController();
  #timer: TimerHandle;
  /** Undefined while a renewal is under way. */
  #held: { readonly rootId: string; readonly renewAtMs: number } | undefined;

  constructor(ports: NativePorts, feed: Feed, sign: Sign, released: () => void) {
    this.#ports = ports;
    this.#sign = sign;
    this.#roots = feed.follow(ROOTS, ROOTS.namespace, () => this.#plan());
    this.#timer = ports.timers.after(0, () => void this.#renew(0));
    this.shared = new SharedValue(() => {
      this.#ended.abort();
      this.#timer.cancel();
      this.#roots[Symbol.dispose]();
      released();
    });
  }

  async #renew(failures: number): Promise<void> {
    const { clock, timers, random } = this.#ports;
    this.#held = undefined;
    const { publicKey, privateKey } = generateKeyPairSync("ec", {
      namedCurve: "P-256",
      publicKeyEncoding: { type: "spki", format: "pem" },
      privateKeyEncoding: { type: "pkcs8", format: "pem" },
    });
    const signed = await this.#sign(publicKey, this.#ended.signal);
    if (this.#ended.signal.aborted) return;
    if (!signed.ok) {
      this.#timer = timers.after(Math.ceil(backoffMs(RETRY, failures, random)), () => void this.#renew(failures + 1));
      return this.shared.update(signed);
    }
    const { certificate, rootId, lifeMs } = signed.value;
    // Renew between a third and half of the lifetime. That leaves at least half of it for retries if the servers are
    // down.
    this.#held = { rootId, renewAtMs: clock.monotonicMs() + lifeMs * (1 / 3 + random.fraction() / 6) };
    this.#plan();
    this.shared.update({ ok: true, value: { certificatePem: certificate, privateKeyPem: new Secret(privateKey) } });
  }

  /** Sets the timer for the next renewal, which comes early if the certificate is not from the active root. */
  #plan(): void {
    const { clock, timers, random } = this.#ports;
    const held = this.#held;
    if (!held) return;
    const roots = this.#roots.value()?.Roots ?? [];
    const position = roots.findIndex((root) => root.ID === held.rootId);
    const spreadMs = position < 0 ? REVOCATION_SPREAD_MS : ROTATION_SPREAD_MS;
    const earlyMs = position === 0 || roots.length === 0 ? Infinity : spreadMs * random.fraction();
    this.#timer.cancel();
    const delayMs = Math.max(0, Math.min(earlyMs, held.renewAtMs - clock.monotonicMs()));
    this.#timer = timers.after(Math.ceil(delayMs), () => void this.#renew(0));
  }
}
