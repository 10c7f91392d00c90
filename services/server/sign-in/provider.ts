import { createPublicKey, type KeyObject } from "node:crypto";
import {
  compactVerify,
  createRemoteJWKSet,
  type CryptoKey,
  customFetch,
  decodeJwt,
  decodeProtectedHeader,
  errors,
} from "jose";
import * as openid from "openid-client";
import { type Clock, failure, FailureError, failureOf } from "#core/base";
import type { AuthMethodConfig } from "#core/model";
import { claimsFault, signingAlgorithms, type UserClaims } from "#core/sign-in";
import { type ProviderFetch, providerFetch } from "./provider-fetch.ts";

const DISCOVERY_CACHE_MS = 600_000;
/**
 * The minimum time between two requests for a provider's keys or metadata, which callers without a token can trigger.
 */
const REFETCH_MS = 5000;
const CANDIDATE_KEYS_MAX = 32;

interface Remote {
  readonly keys: ReturnType<typeof createRemoteJWKSet>;
  readonly fetch: ProviderFetch;
  readonly metadata?: openid.ServerMetadata;
}

/** The identity provider of one version of an auth method, with its cached keys. Its methods throw on failure. */
export class Provider {
  readonly #config: AuthMethodConfig;
  readonly #clock: Clock;
  readonly #staticKeys: readonly KeyObject[];
  #remote: Promise<Remote> | undefined;
  #remoteUntilMs = 0;

  constructor(config: AuthMethodConfig, clock: Clock) {
    this.#config = config;
    this.#clock = clock;
    this.#staticKeys = (config.jwtValidationPubKeys ?? []).map((pem) => createPublicKey(pem));
  }

  async verify(token: string): Promise<UserClaims> {
    // The error messages match those of Nomad's API.
    if (token.split(".").length !== 3) throw badSignature("go-jose/go-jose: compact JWS format must have three parts");
    const remote = this.#staticKeys.length > 0 ? undefined : await this.remote();
    const keys = remote ? await this.#candidates(remote, token) : this.#staticKeys;
    const algorithms = signingAlgorithms(this.#config);
    await Promise.any(keys.map((key) => compactVerify(token, key, { algorithms }))).catch(() => {
      throw badSignature("no known key successfully validated the token signature");
    });
    const claims = decodeJwt(token);
    // Some providers sign for all their tenants with the same keys, so the issuer is checked even without BoundIssuer.
    const boundIssuer =
      remote?.metadata && !this.#config.boundIssuer?.length ? [remote.metadata.issuer] : this.#config.boundIssuer;
    const fault = claimsFault(claims, { ...this.#config, boundIssuer }, this.#clock.nowMs());
    if (fault) throw new Error(fault);
    return claims;
  }

  remote(): Promise<Remote> {
    if (this.#remote && this.#clock.monotonicMs() < this.#remoteUntilMs) return this.#remote;
    this.#remoteUntilMs = this.#clock.monotonicMs() + DISCOVERY_CACHE_MS;
    this.#remote = this.#connect().catch((error: unknown) => {
      this.#remoteUntilMs = this.#clock.monotonicMs() + REFETCH_MS;
      throw unusable(error);
    });
    return this.#remote;
  }

  async #connect(): Promise<Remote> {
    const { oidcDiscoveryUrl, jwksUrl, discoveryCaPem, jwksCaCert } = this.#config;
    const url = new URL(oidcDiscoveryUrl || jwksUrl);
    const fetch = providerFetch(url, [...(discoveryCaPem ?? []), jwksCaCert].filter(Boolean));
    // Insecure requests are allowed here, because `providerFetch` decides whether plain HTTP is acceptable.
    const options = { [openid.customFetch]: fetch, execute: [openid.allowInsecureRequests] };
    const found = oidcDiscoveryUrl ? await openid.discovery(url, "discovery", {}, undefined, options) : undefined;
    const metadata = found?.serverMetadata() as openid.ServerMetadata | undefined;
    const keys = createRemoteJWKSet(new URL(metadata?.jwks_uri ?? jwksUrl), {
      [customFetch]: this.#throttled(fetch),
      cooldownDuration: REFETCH_MS,
    });
    await keys.reload();
    return { keys, fetch, ...(metadata && { metadata }) };
  }

  /** Reuses each response or failure for `REFETCH_MS`. The cooldown of jose itself applies only after a success. */
  #throttled(fetch: ProviderFetch): ProviderFetch {
    let last: { readonly answer: Promise<Response>; readonly untilMs: number } | undefined;
    return async (url, options) => {
      const nowMs = this.#clock.monotonicMs();
      if (!last || nowMs >= last.untilMs) last = { answer: fetch(url, options), untilMs: nowMs + REFETCH_MS };
      return (await last.answer).clone();
    };
  }

  /** Returns the keys that may have signed a token. There can be several if it has no key id. */
  async #candidates({ keys }: Remote, token: string): Promise<CryptoKey[]> {
    const header = decodeProtectedHeader(token);
    try {
      return [await keys(header)];
    } catch (error) {
      if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JOSENotSupported) return [];
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw unusable(error);
      const found: CryptoKey[] = [];
      for await (const key of error) if (found.push(key) === CANDIDATE_KEYS_MAX) break;
      return found;
    }
  }
}

function badSignature(reason: string): Error {
  return new Error(`unable to verify signature of JWT token: error verifying token signature: ${reason}`);
}

function unusable(error: unknown): FailureError {
  const cause = rootCause(error);
  if (cause instanceof FailureError) return cause;
  const message = `cannot read the metadata or keys of the identity provider: ${failureOf(cause).message}`;
  return new FailureError(
    failure("unavailable", message, {
      hint: "OIDCDiscoveryURL must equal the provider's issuer, and JWKSURL must return a key set",
    }),
  );
}

/** Unwraps an error of openid-client, whose own messages are vague. */
export function rootCause(error: unknown): unknown {
  return error instanceof openid.ClientError && error.cause instanceof Error ? error.cause : error;
}
