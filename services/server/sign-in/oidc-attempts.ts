import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import type { AuthMethod, OidcRequest } from "#core/model";

const ATTEMPT_LIFETIME_MS = 600_000;

export interface Attempt {
  readonly state: string;
  readonly nonce: string;
  readonly codeVerifier: string;
}

/**
 * Links the two requests of an OIDC sign-in without storing anything, because anybody could fill a table of attempts.
 * The `state` parameter is signed, and the nonce and the PKCE verifier are derived from it. The signature also covers
 * the client's own nonce. That nonce never reaches the browser, so somebody who sees the redirect cannot complete the
 * sign-in.
 */
export class OidcAttempts {
  readonly #key = randomBytes(32);

  begin(method: AuthMethod, request: OidcRequest, nowMs: number): Attempt {
    return this.#derive(method, request, `${nowMs + ATTEMPT_LIFETIME_MS}-${randomBytes(16).toString("hex")}`);
  }

  /** Returns undefined if the attempt has expired, or was begun with another request or version of the method. */
  resume(method: AuthMethod, request: OidcRequest, nowMs: number): Attempt | undefined {
    const [id = ""] = request.state.split(".", 1);
    const attempt = this.#derive(method, request, id);
    const [sent, expected] = [Buffer.from(request.state), Buffer.from(attempt.state)];
    const isGenuine = sent.length === expected.length && timingSafeEqual(sent, expected);
    return isGenuine && nowMs < Number.parseInt(id, 10) ? attempt : undefined;
  }

  #derive({ name, modifyIndex }: AuthMethod, { clientNonce, redirectUri }: OidcRequest, id: string): Attempt {
    const derive = (purpose: string): string =>
      createHmac("sha256", this.#key)
        .update(JSON.stringify([purpose, id, name, modifyIndex, clientNonce, redirectUri]))
        .digest("base64url");
    return { state: `${id}.${derive("state")}`, nonce: derive("nonce"), codeVerifier: derive("verifier") };
  }
}
