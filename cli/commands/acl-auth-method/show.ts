import type { ApiResponse } from "#core/api";
import type { Result } from "#core/base";
import { AuthMethod, type AuthMethodConfig, type ClientAssertion } from "#core/model";
import { keyValues } from "#cli/render";
import { type Context, showAnswer } from "#cli/shell";

export function showMethod(context: Context, answer: Result<ApiResponse>, prefix: string): Promise<number> {
  return showAnswer(context, answer, prefix, {
    decode: (response) => context.api.objectOf(response, AuthMethod),
    text: methodText,
  });
}

function methodText(method: AuthMethod): string {
  const facts = keyValues([
    ["Name", method.name],
    ["Type", method.type],
    ["Locality", method.tokenLocality],
    ["Max Token TTL", duration(method.maxTokenTtl)],
    ["Token Name Format", method.tokenNameFormat],
    ["Default", method.default],
    ["Create Index", method.createIndex],
    ["Modify Index", method.modifyIndex],
  ]);
  return method.config ? `${facts}\n\nAuth Method Config\n\n${configText(method.config)}` : facts;
}

function configText(config: AuthMethodConfig): string {
  return keyValues([
    ["JWT Validation Public Keys", joined(config.jwtValidationPubKeys)],
    ["JWKS URL", config.jwksUrl],
    ["OIDC Discovery URL", config.oidcDiscoveryUrl],
    ["OIDC Client ID", config.oidcClientId],
    ["OIDC Client Secret", config.oidcClientSecret.reveal("wire")],
    ...(config.oidcClientAssertion ? assertionFacts(config.oidcClientAssertion) : []),
    ["OIDC Enable PKCE", config.oidcEnablePkce],
    ["OIDC Disable UserInfo", config.oidcDisableUserInfo],
    ["OIDC Scopes", joined(config.oidcScopes)],
    ["Bound audiences", joined(config.boundAudiences)],
    ["Bound issuer", joined(config.boundIssuer)],
    ["Allowed redirects URIs", joined(config.allowedRedirectUris)],
    ["Discovery CA pem", joined(config.discoveryCaPem)],
    ["JWKS CA cert", config.jwksCaCert.trim()],
    ["Signing algorithms", joined(config.signingAlgs)],
    ["Expiration Leeway", duration(config.expirationLeeway)],
    ["NotBefore Leeway", duration(config.notBeforeLeeway)],
    ["ClockSkew Leeway", duration(config.clockSkewLeeway)],
    ["Claim mappings", pairs(config.claimMappings)],
    ["List claim mappings", pairs(config.listClaimMappings)],
  ]);
}

function assertionFacts(assertion: ClientAssertion): [string, string][] {
  return [
    ["OIDC Client Assertion KeySource", assertion.keySource],
    ["OIDC Client Assertion Algorithm", assertion.keyAlgorithm],
    ["OIDC Client Assertion Audience", joined(assertion.audience)],
    ["OIDC Client Assertion Headers", pairs(assertion.extraHeaders)],
  ];
}

function joined(values: readonly string[] | null): string {
  return (values ?? []).join(",").trim();
}

function duration(value: unknown): string {
  return typeof value === "string" && value !== "" ? value : "0s";
}

function pairs(map: Readonly<Record<string, string>> | null): string {
  return Object.entries(map ?? {})
    .map(([key, value]) => `{${key}: ${value}}`)
    .join("; ");
}
