import * as openid from "openid-client";
import { assert, err, FailureError, failureOf, ok, type Result } from "#core/base";
import type { AuthMethodConfig, OidcRequest, StoredAuthMethod } from "#core/model";
import { toleranceMs, type UserClaims } from "#core/sign-in";
import { clientAuth } from "./client-auth.ts";
import { type Attempt, OidcAttempts } from "./oidc-attempts.ts";
import type { SignInPorts } from "./ports.ts";
import { Provider, rootCause } from "./provider.ts";

/** Obtains the verified claims of a user, from a JWT or through OIDC's authorization code flow. */
export class Protocols {
  readonly #ports: SignInPorts;
  readonly #providers = new WeakMap<AuthMethodConfig, Provider>();
  readonly #attempts = new OidcAttempts();

  constructor(ports: SignInPorts) {
    this.#ports = ports;
  }

  verify({ config }: StoredAuthMethod, token: string): Promise<Result<UserClaims>> {
    return explained("unable to validate provided token", () => this.#providerOf(config).verify(token));
  }

  begin(method: StoredAuthMethod, request: OidcRequest): Promise<Result<string>> {
    const { state, nonce, codeVerifier } = this.#attempts.begin(method, request, this.#ports.clock.nowMs());
    const scope = [...new Set(["openid", ...(method.config.oidcScopes ?? [])])].join(" ");
    return explained("failed to generate auth URL", async () => {
      const client = await this.#clientOf(method.config);
      const challenge = usesPkce(method.config, client) && {
        code_challenge: await openid.calculatePKCECodeChallenge(codeVerifier),
        code_challenge_method: "S256",
      };
      return openid.buildAuthorizationUrl(client, {
        redirect_uri: request.redirectUri,
        scope,
        state,
        nonce,
        ...challenge,
      }).href;
    });
  }

  async complete(method: StoredAuthMethod, request: OidcRequest): Promise<Result<UserClaims>> {
    const attempt = this.#attempts.resume(method, request, this.#ports.clock.nowMs());
    if (!attempt)
      return err("bad_request", "the OIDC state has expired or belongs to another sign-in", { hint: "sign in again" });
    const auth = await clientAuth(method, this.#ports).catch((error: unknown) => {
      // The reason is only logged, because it contains paths on the server that a caller without a token should not
      // see.
      const { message, hint } = failureOf(error);
      this.#ports.logger.log("error", `cannot read the credentials of auth method ${method.name}: ${message}`, {
        hint,
      });
    });
    if (!auth)
      return err("unavailable", "cannot read the credentials of the auth method", {
        hint: "the server's log says why",
      });
    return explained("failed to exchange token with provider", () =>
      this.#exchange(method.config, request, attempt, auth),
    );
  }

  async #exchange(
    config: AuthMethodConfig,
    { redirectUri, code, state, iss }: OidcRequest,
    attempt: Attempt,
    auth: openid.ClientAuth,
  ): Promise<UserClaims> {
    const client = await this.#clientOf(config, (server, metadata, body, headers) => {
      // Send the original URI. openid-client normalises it and drops its query, but providers compare it exactly.
      body.set("redirect_uri", redirectUri);
      return auth(server, metadata, body, headers);
    });
    const callback = new URL(`?${new URLSearchParams({ code, state, ...(iss && { iss }) }).toString()}`, redirectUri);
    const tokens = await openid.authorizationCodeGrant(client, callback, {
      expectedState: attempt.state,
      expectedNonce: attempt.nonce,
      ...(usesPkce(config, client) && { pkceCodeVerifier: attempt.codeVerifier }),
    });
    const claims = await this.#providerOf(config).verify(tokens.id_token ?? "");
    if (config.oidcDisableUserInfo || !client.serverMetadata().userinfo_endpoint) return claims;
    return { ...(await openid.fetchUserInfo(client, tokens.access_token, String(claims["sub"]))), ...claims };
  }

  async #clientOf(config: AuthMethodConfig, auth?: openid.ClientAuth): Promise<openid.Configuration> {
    const { metadata, fetch } = await this.#providerOf(config).remote();
    assert(metadata !== undefined, "an OIDC method has a discovery address");
    const leewayMs = Math.max(
      toleranceMs(config, config.expirationLeeway),
      toleranceMs(config, config.notBeforeLeeway),
    );
    const client = new openid.Configuration(
      metadata,
      config.oidcClientId,
      { [openid.clockTolerance]: leewayMs / 1000 },
      auth,
    );
    client[openid.customFetch] = fetch;
    if (new URL(config.oidcDiscoveryUrl).protocol === "http:") openid.allowInsecureRequests(client);
    return client;
  }

  #providerOf(config: AuthMethodConfig): Provider {
    const provider = this.#providers.get(config) ?? new Provider(config, this.#ports.clock);
    this.#providers.set(config, provider);
    return provider;
  }
}

function usesPkce({ oidcEnablePkce }: AuthMethodConfig, client: openid.Configuration): boolean {
  return oidcEnablePkce || client.serverMetadata().supportsPKCE();
}

async function explained<T>(title: string, work: () => Promise<T>): Promise<Result<T>> {
  try {
    return ok(await work());
  } catch (error) {
    const cause = rootCause(error);
    if (cause instanceof FailureError) return { ok: false, failure: cause.failure };
    const reason =
      cause instanceof openid.ResponseBodyError
        ? `${cause.error} (${cause.error_description ?? "no description"})`
        : failureOf(cause).message;
    return err("unauthenticated", `${title}: ${reason}`, {
      hint: "sign in at the provider again; if that does not help, an operator must compare the auth method with the provider's settings",
    });
  }
}
