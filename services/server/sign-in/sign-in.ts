import { CallerQuota } from "#core/api";
import { err, ok, type Result, toBase64 } from "#core/base";
import type { AclToken, LoginRequest, OidcRequest, StoredAuthMethod } from "#core/model";
import {
  durationMsOf,
  grantedToken,
  isAllowedRedirect,
  mappedClaims,
  RateWindow,
  requireFields,
  type UserClaims,
} from "#core/sign-in";
import { contentHash } from "#server/tokens";
import { AuthMethods } from "./auth-methods.ts";
import type { SignInPorts } from "./ports.ts";
import type { Protocols } from "./protocols.ts";

const REQUESTS_AT_ONCE = 256;
const ADDRESS_REQUESTS_AT_ONCE = 64;
const ADDRESS_REQUESTS_PER_MINUTE_MAX = 600;
/** The maximum number of tokens that one user gets per hour, so that nobody can fill the table of tokens. */
const SUBJECT_TOKENS_PER_HOUR_MAX = 1000;
/** The error that Nomad's API returns for an OIDC request to a JWT method. */
const NO_OIDC_CLIENT =
  "failed to generate OIDC provider: NewConfig: invalid provider config: Config.Validate: client ID is empty: invalid parameter";

/** Exchanges JWTs and OIDC sign-ins for ACL tokens, with rate limits for each address and user. */
export class SignIn {
  readonly methods: AuthMethods;
  readonly #ports: SignInPorts;
  readonly #running = new CallerQuota(ADDRESS_REQUESTS_AT_ONCE, REQUESTS_AT_ONCE);
  readonly #requests = new RateWindow(ADDRESS_REQUESTS_PER_MINUTE_MAX, 60_000);
  readonly #issued = new RateWindow(SUBJECT_TOKENS_PER_HOUR_MAX, 3_600_000);
  #protocols: Promise<Protocols> | undefined;

  constructor(ports: SignInPorts) {
    this.#ports = ports;
    this.methods = new AuthMethods(ports);
  }

  async login({ authMethodName, loginToken }: LoginRequest, address: string): Promise<Result<AclToken>> {
    const token = loginToken.reveal("authenticate");
    const method =
      requireFields("login", { "auth method name": authMethodName, "login token": token }) ??
      this.#find(authMethodName, "JWT");
    if (!method.ok) return method;
    return this.#limited(address, async (protocols) =>
      this.#issue(method.value, await protocols.verify(method.value, token)),
    );
  }

  /** Returns the URL at which the user signs in. */
  async beginOidc(request: OidcRequest, address: string): Promise<Result<string>> {
    const method = this.#oidcMethod("OIDC auth-url", request, {});
    return method.ok ? this.#limited(address, (protocols) => protocols.begin(method.value, request)) : method;
  }

  async completeOidc(request: OidcRequest, address: string): Promise<Result<AclToken>> {
    const method = this.#oidcMethod("OIDC complete-auth", request, { state: request.state, code: request.code });
    if (!method.ok) return method;
    return this.#limited(address, async (protocols) =>
      this.#issue(method.value, await protocols.complete(method.value, request)),
    );
  }

  #oidcMethod(title: string, request: OidcRequest, otherFields: Record<string, string>): Result<StoredAuthMethod> {
    const { authMethodName: name, clientNonce, redirectUri } = request;
    const fields = {
      "auth method name": name,
      "client nonce": clientNonce,
      ...otherFields,
      "redirect URI": redirectUri,
    };
    const method = requireFields(title, fields) ?? this.#find(name, "OIDC");
    if (!method.ok || isAllowedRedirect(method.value.config, redirectUri)) return method;
    return err("bad_request", `the redirect URI ${JSON.stringify(redirectUri)} is not allowed`, {
      hint: "an operator must add it to AllowedRedirectURIs in the auth method",
    });
  }

  #find(name: string, type: "JWT" | "OIDC"): Result<StoredAuthMethod> {
    const method = this.#ports.store().signIn.methods.get(name);
    if (!method)
      return err("bad_request", `auth-method ${JSON.stringify(name)} not found`, {
        hint: "`drover acl auth-method list` shows the methods",
      });
    if (method.type === type) return ok(method);
    if (type === "OIDC") return err("invalid", NO_OIDC_CLIENT, { hint: "this is a JWT method; use /v1/acl/login" });
    return err("bad_request", `auth-method "${name}" does not accept login tokens`, {
      hint: "this is an OIDC method; use `drover login`",
    });
  }

  async #limited<T>(address: string, work: (protocols: Protocols) => Promise<Result<T>>): Promise<Result<T>> {
    if (!this.#requests.take(address, this.#ports.clock.monotonicMs()) || !this.#running.take(address))
      return err("too_many", "too many sign-in requests", { hint: "try again in a minute" });
    try {
      // The protocols are loaded on first use, because most agents never sign anybody in and do not need their
      // packages.
      this.#protocols ??= import("./protocols.ts").then((loaded) => new loaded.Protocols(this.#ports));
      return await work(await this.#protocols);
    } finally {
      this.#running.release(address);
    }
  }

  async #issue(method: StoredAuthMethod, claims: Result<UserClaims>): Promise<Result<AclToken>> {
    if (!claims.ok) return claims;
    const { store, tokens, clock, logger } = this.#ports;
    // Check that the method is unchanged. The provider may take seconds to answer, and an operator may have stopped
    // trusting it in the meantime.
    if (store().signIn.methods.get(method.name)?.modifyIndex !== method.modifyIndex)
      return err("conflict", "the auth method has changed during the sign-in", { hint: "sign in again" });
    const mapped = mappedClaims(claims.value, method.config);
    if (method.config.verboseLogging)
      logger.log("info", "verified the claims of a user", {
        method: method.name,
        claims: JSON.stringify(claims.value),
        mapped: JSON.stringify(mapped),
      });
    const granted = grantedToken(store(), method, mapped);
    if (!granted.ok) return granted;
    if (!this.#issued.take(toBase64(contentHash(method.name, claims.value["sub"])), clock.monotonicMs()))
      return err("too_many", `this user has received ${SUBJECT_TOKENS_PER_HOUR_MAX} tokens within an hour`, {
        hint: "use each token until it expires",
      });
    return tokens.issue(granted.value, durationMsOf(method.maxTokenTtl));
  }
}
