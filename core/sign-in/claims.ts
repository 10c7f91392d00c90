import { ownMember } from "#core/base";
import type { AuthMethodConfig } from "#core/model";
import { durationMsOf } from "./check-method.ts";

const DEFAULT_CLOCK_SKEW_MS = 60_000;
/** A token without `exp` is valid for this long after the later of `iat` and `nbf`. */
const IMPLIED_LIFETIME_MS = 150_000;

export type UserClaims = Readonly<Record<string, unknown>>;

/** The claims under the names that selectors use. */
export interface MappedClaims {
  readonly value: Readonly<Record<string, string>>;
  readonly list: Readonly<Record<string, readonly string[]>>;
}

/** Says why the claims of a correctly signed token are not accepted, in the words of Nomad's API. */
export function claimsFault(claims: UserClaims, config: AuthMethodConfig, nowMs: number): string | undefined {
  const fault = timeFault(claims, config, nowMs) ?? audienceFault(claims, config);
  if (fault) return `unable to verify signature of JWT token: ${fault}`;
  const { iss } = claims;
  if (!config.boundIssuer?.length || config.boundIssuer.some((issuer) => issuer === iss)) return undefined;
  return `invalid JWT issuer: ${scalarTexts([iss])[0] ?? "none"}`;
}

function audienceFault({ aud }: UserClaims, { boundAudiences }: AuthMethodConfig): string | undefined {
  if (!boundAudiences?.length || boundAudiences.some((audience) => [aud].flat().includes(audience))) return undefined;
  return "invalid audience (aud) claim: audience claim does not match any expected audience";
}

function timeFault({ iat, nbf, exp }: UserClaims, config: AuthMethodConfig, nowMs: number): string | undefined {
  const times = [iat, nbf, exp].filter((time) => time !== undefined);
  if (times.length === 0 || !times.every(Number.isFinite)) return "the token needs a number in iat, nbf or exp";
  const startMs = Math.max(Number(iat ?? 0), Number(nbf ?? 0)) * 1000;
  const endMs = exp === undefined ? startMs + IMPLIED_LIFETIME_MS : Number(exp) * 1000;
  if (nowMs < startMs - toleranceMs(config, config.notBeforeLeeway))
    return "invalid not before (nbf) claim: token not yet valid";
  if (nowMs >= endMs + toleranceMs(config, config.expirationLeeway))
    return "invalid expiration time (exp) claim: token is expired";
  return undefined;
}

/** Returns the allowed clock skew plus `leeway`. A negative setting turns either of them off. */
export function toleranceMs({ clockSkewLeeway }: AuthMethodConfig, leeway: unknown): number {
  return Math.max(0, durationMsOf(clockSkewLeeway) || DEFAULT_CLOCK_SKEW_MS) + Math.max(0, durationMsOf(leeway));
}

/** Applies the claim mappings of an auth method. Claims that are missing or have the wrong type are left out. */
export function mappedClaims(claims: UserClaims, config: AuthMethodConfig): MappedClaims {
  const values = Object.entries(config.claimMappings ?? {}).flatMap(([path, name]) =>
    scalarTexts([claimAt(claims, path)]).map((text) => [name, text] as const),
  );
  const lists = Object.entries(config.listClaimMappings ?? {}).map(
    ([path, name]) => [name, scalarTexts([claimAt(claims, path)].flat())] as const,
  );
  return { value: Object.fromEntries(values), list: Object.fromEntries(lists) };
}

/** Returns the claim at `path`, which is a name or, if it begins with a slash, a JSON pointer (RFC 6901). */
function claimAt(claims: UserClaims, path: string): unknown {
  if (!path.startsWith("/")) return ownMember(claims, path);
  let found: unknown = claims;
  for (const part of path.slice(1).split("/")) {
    if (typeof found !== "object" || found === null) return undefined;
    found = ownMember(found as UserClaims, part.replaceAll("~1", "/").replaceAll("~0", "~"));
  }
  return found;
}

function scalarTexts(values: readonly unknown[]): string[] {
  return values.filter((value) => ["string", "number", "boolean"].includes(typeof value)).map(String);
}
