import { SignJWT } from "jose";
import * as openid from "openid-client";
import { orThrow, utf8Encode, uuidFrom } from "#core/base";
import type { AuthMethodConfig, ClientAssertion, StoredAuthMethod } from "#core/model";
import { type AssertionKey, loadAssertionKey } from "./key-material.ts";
import type { SignInPorts } from "./ports.ts";
import { restoreSecrets, secretsOf } from "./secrets.ts";

const ASSERTION_LIFETIME_MS = 300_000;

/** Prepares the proof with which Drover identifies itself to the provider in one token request. */
export async function clientAuth(method: StoredAuthMethod, ports: SignInPorts): Promise<openid.ClientAuth> {
  const config = orThrow(await restoreSecrets(ports.keyring, method.config, method));
  if (!config.oidcClientAssertion) return withSecret(secretsOf(config).clientSecret);
  const assertion = await signAssertion(config.oidcClientAssertion, config, ports);
  return (_server, _client, body) => {
    body.set("client_id", config.oidcClientId);
    body.set("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
    body.set("client_assertion", assertion);
  };
}

/**
 * Sends the client secret in the body if the provider accepts that, because providers disagree about how the Basic
 * header is escaped.
 */
function withSecret(secret: string): openid.ClientAuth {
  if (secret === "") return openid.None();
  return (server, ...request) => {
    const acceptsBody = server.token_endpoint_auth_methods_supported?.includes("client_secret_post");
    return (acceptsBody ? openid.ClientSecretPost : openid.ClientSecretBasic)(secret)(server, ...request);
  };
}

/**
 * Signs a client assertion (RFC 7523). It lacks the claims of a workload or node, so it cannot be used as a token for
 * Drover itself.
 */
async function signAssertion(
  assertion: ClientAssertion,
  config: AuthMethodConfig,
  ports: SignInPorts,
): Promise<string> {
  const { key, headers } = await keyOf(assertion, config, ports);
  const iat = Math.floor(ports.clock.nowMs() / 1000);
  const [first = "", ...others] = assertion.audience ?? [];
  return new SignJWT({ iss: config.oidcClientId, sub: config.oidcClientId, jti: uuidFrom(ports.random), iat })
    .setAudience(others.length === 0 ? first : [first, ...others])
    .setNotBefore(iat - 1)
    .setExpirationTime(iat + ASSERTION_LIFETIME_MS / 1000)
    .setProtectedHeader({ typ: "JWT", ...assertion.extraHeaders, ...headers, alg: assertion.keyAlgorithm })
    .sign(key);
}

async function keyOf(
  { keySource, privateKey }: ClientAssertion,
  config: AuthMethodConfig,
  { keyring: { keys } }: SignInPorts,
): Promise<AssertionKey> {
  if (privateKey) return loadAssertionKey(privateKey);
  if (keySource === "client_secret") return { key: utf8Encode(secretsOf(config).clientSecret), headers: {} };
  const active = orThrow(await keys.active());
  const signer = orThrow(await keys.signerOf(active));
  return { key: orThrow(await keys.material.privateKey(active, signer)), headers: { kid: active.keyId } };
}
