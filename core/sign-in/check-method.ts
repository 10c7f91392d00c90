import { err, type Result } from "#core/base";
import type { AuthMethod, AuthMethodConfig, ClientAssertion, ClientAssertionKey } from "#core/model";
import type { Store } from "#core/store";
import { firstRefusal, NAME_FORM, NAME_HINT, type RefusalCheck, type TtlBounds } from "#core/tokens";
import { formatDuration, parseDuration } from "#core/values";
import { unknownPlaceholder } from "./name-template.ts";

const AUTH_METHODS_MAX = 256;
const PUBLIC_KEYS_MAX = 32;
const DEFAULT_NAME_FORMAT = "${auth_method_type}-${auth_method_name}";
/**
 * The accepted signing algorithms. HMAC is left out on purpose: an attacker could forge a token by using a public key
 * as the HMAC secret.
 */
const ALGORITHMS = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"];
/** The algorithms that each source of an assertion's key allows. The first is the default. */
const ASSERTION_ALGORITHMS: ReadonlyMap<string, readonly string[]> = new Map([
  ["nomad", ["RS256"]],
  ["private_key", ["RS256", "RS384", "RS512"]],
  ["client_secret", ["HS256", "HS384", "HS512"]],
]);

export function signingAlgorithms({ signingAlgs }: AuthMethodConfig): string[] {
  return [...(signingAlgs?.length ? signingAlgs : ALGORITHMS)];
}

/** Converts a string such as `1h`, or a number of nanoseconds, to milliseconds. Anything else gives NaN. */
export function durationMsOf(value: unknown): number {
  const valueNs = typeof value === "string" ? parseDuration(value || "0") : (value ?? 0);
  return typeof valueNs === "number" ? valueNs / 1e6 : Number.NaN;
}

function durationText(value: unknown): string {
  const valueMs = durationMsOf(value);
  if (!Number.isFinite(valueMs)) return JSON.stringify(value);
  return valueMs === 0 ? "" : formatDuration(valueMs * 1e6);
}

/** Fills the empty fields of a request from the stored method, or with their defaults. */
export function completedMethod(sent: AuthMethod, known: AuthMethod = sent): AuthMethod {
  const config = sent.config ?? known.config;
  return {
    ...sent,
    type: sent.type || known.type,
    tokenLocality: sent.tokenLocality || known.tokenLocality,
    tokenNameFormat: sent.tokenNameFormat || known.tokenNameFormat || DEFAULT_NAME_FORMAT,
    maxTokenTtl: durationText(sent.maxTokenTtl) || durationText(known.maxTokenTtl) || "0s",
    config: config && {
      ...config,
      expirationLeeway: durationText(config.expirationLeeway),
      notBeforeLeeway: durationText(config.notBeforeLeeway),
      clockSkewLeeway: durationText(config.clockSkewLeeway),
      oidcClientAssertion: config.oidcClientAssertion && completedAssertion(config.oidcClientAssertion, config),
    },
  };
}

function completedAssertion(assertion: ClientAssertion, { oidcDiscoveryUrl }: AuthMethodConfig): ClientAssertion {
  const { audience, keyAlgorithm, keySource, privateKey: key } = assertion;
  return {
    ...assertion,
    audience: audience?.length ? audience : [oidcDiscoveryUrl],
    keyAlgorithm: keyAlgorithm || (ASSERTION_ALGORITHMS.get(keySource)?.[0] ?? ""),
    privateKey: key && { ...key, keyIdHeader: key.keyIdHeader || (key.keyId ? "kid" : "x5t#S256") },
  };
}

export function checkAuthMethod(method: AuthMethod, { minMs, maxMs }: TtlBounds): Result<never> | undefined {
  const { name, type, tokenLocality, maxTokenTtl, config } = method;
  const ttlMs = durationMsOf(maxTokenTtl);
  const bounds = `${formatDuration(minMs * 1e6)} and ${formatDuration(maxMs * 1e6)}`;
  const unknown = unknownPlaceholder(method.tokenNameFormat, config, "auth_method_type", "auth_method_name");
  const ofConfig = config
    ? [...(type === "JWT" ? jwtChecks(config) : oidcChecks(config)), ...commonChecks(config)]
    : [];
  return firstRefusal("auth method", [
    [!NAME_FORM.test(name), `invalid name '${name}'`, NAME_HINT],
    [
      tokenLocality !== "local" && tokenLocality !== "global",
      `invalid token locality '${tokenLocality}'`,
      "use local or global",
    ],
    [type !== "JWT" && type !== "OIDC", `invalid token type '${type}'`, "use JWT or OIDC"],
    [
      !(ttlMs >= minMs && ttlMs <= maxMs),
      `invalid MaxTokenTTL value '${String(maxTokenTtl)}' (should be between ${bounds})`,
    ],
    [!config, "invalid config: missing auth method Config"],
    ...ofConfig.map(([isWrong, problem]): RefusalCheck => [isWrong, `invalid config: ${problem}`]),
    [unknown !== undefined, `TokenNameFormat uses the unknown variable ${unknown}`, "add the claim to ClaimMappings"],
  ]);
}

function commonChecks(config: AuthMethodConfig): RefusalCheck[] {
  const leeways = [config.expirationLeeway, config.notBeforeLeeway, config.clockSkewLeeway];
  return [
    [
      signingAlgorithms(config).some((name) => !ALGORITHMS.includes(name)),
      `SigningAlgs may contain only ${ALGORITHMS.join(", ")}`,
    ],
    [leeways.map(durationMsOf).some(Number.isNaN), 'a leeway must be a duration such as "30s"'],
  ];
}

function jwtChecks({ jwtValidationPubKeys: keys, jwksUrl, oidcDiscoveryUrl }: AuthMethodConfig): RefusalCheck[] {
  return [
    [
      !isOneSet(keys?.length, jwksUrl, oidcDiscoveryUrl),
      "set exactly one of JWTValidationPubKeys, JWKSURL and OIDCDiscoveryURL",
    ],
    [(keys?.length ?? 0) > PUBLIC_KEYS_MAX, `JWTValidationPubKeys may have at most ${PUBLIC_KEYS_MAX} keys`],
  ];
}

function oidcChecks(config: AuthMethodConfig): RefusalCheck[] {
  return [
    [config.oidcDiscoveryUrl === "", "missing OIDCDiscoveryURL"],
    [config.oidcClientId === "", "missing OIDCClientID"],
    [!config.allowedRedirectUris?.length, "missing AllowedRedirectURIs"],
    ...(config.oidcClientAssertion ? assertionChecks(config.oidcClientAssertion, config) : []),
  ];
}

function assertionChecks(assertion: ClientAssertion, { oidcClientSecret }: AuthMethodConfig): RefusalCheck[] {
  const { keySource, keyAlgorithm, privateKey } = assertion;
  const algorithms = ASSERTION_ALGORITHMS.get(keySource) ?? [];
  return [
    [algorithms.length === 0, "KeySource must be nomad, private_key or client_secret"],
    [!algorithms.includes(keyAlgorithm), `KeyAlgorithm must be ${algorithms.join(" or ")}`],
    [keySource === "client_secret" && oidcClientSecret.reveal("authenticate") === "", "missing OIDCClientSecret"],
    [
      (keySource === "private_key") !== (privateKey !== null),
      'PrivateKey and KeySource "private_key" must be set together',
    ],
    ...(privateKey ? keyChecks(privateKey) : []),
  ];
}

function keyChecks({
  pemKey,
  pemKeyFile,
  keyId,
  keyIdHeader,
  pemCert,
  pemCertFile,
}: ClientAssertionKey): RefusalCheck[] {
  const headers = keyId ? ["kid"] : ["x5t#S256", "x5t"];
  return [
    [!isOneSet(pemKey.reveal("authenticate"), pemKeyFile), "set exactly one of PemKey and PemKeyFile"],
    [!isOneSet(keyId, pemCert, pemCertFile), "set exactly one of KeyID, PemCert and PemCertFile"],
    [[pemKeyFile, pemCertFile].some((path) => /^[^/]/.test(path)), "PemKeyFile and PemCertFile must be absolute paths"],
    [!headers.includes(keyIdHeader), `KeyIDHeader must be ${headers.join(" or ")}`],
  ];
}

function isOneSet(...values: readonly unknown[]): boolean {
  return values.filter(Boolean).length === 1;
}

/**
 * Checks a method against the other stored methods. The state machine runs this check, because those methods may change
 * while the write is in flight.
 */
export function checkMethodFits({ signIn: { methods } }: Store, method: AuthMethod): Result<never> | undefined {
  const others = [...methods.values()].filter(({ name }) => name !== method.name);
  const rival = method.default && others.find((other) => other.default);
  if (rival)
    return err("bad_request", `default method already exists: ${rival.name}`, {
      hint: `run \`drover acl auth-method update -default=false ${rival.name}\` first`,
    });
  if (others.length < AUTH_METHODS_MAX) return undefined;
  return err("bad_request", `a region may have at most ${AUTH_METHODS_MAX} auth methods`, { hint: "delete one first" });
}
