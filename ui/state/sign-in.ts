import type { EndpointName } from "#core/api";
import { err, ok, type Result, toHex } from "#core/base";
import { refusalOf } from "../link/source.ts";
import type { App } from "./app.ts";
import { SIGN_IN_PATH } from "./links.ts";

const ATTEMPT_KEY = "drover.sign-in";

/** The part of an OIDC sign-in that the tab remembers while the user is at the provider. */
interface Attempt {
  readonly AuthMethodName: string;
  readonly ClientNonce: string;
  readonly RedirectURI: string;
  readonly returnTo: string;
}

/** Stores a token only if the agent accepts it. */
export async function signInWithToken({ link, session }: App, secret: string): Promise<Result<void>> {
  if (!/^[!-~]+$/.test(secret)) return err("invalid", "This is not a token.", { hint: "Paste its Secret ID." });
  const answer = await link.request({ method: "GET", path: session.reads.pathOf("acl.token.self", {}), token: secret });
  if (!answer.ok) return answer;
  return answer.value.status === 200 ? ok(session.use(secret)) : { ok: false, failure: refusalOf(answer.value) };
}

/** Sends the browser to the provider of an auth method. */
export async function beginOidc(app: App, AuthMethodName: string, returnTo: string): Promise<Result<void>> {
  const ClientNonce = toHex(crypto.getRandomValues(new Uint8Array(16)));
  const request = { AuthMethodName, ClientNonce, RedirectURI: location.origin + SIGN_IN_PATH };
  const begun = await send<{ AuthURL: string }>(app, "acl.oidc.begin", request);
  if (!begun.ok) return begun;
  if (!/^https?:/.test(begun.value.AuthURL)) return err("invalid", "The provider's address is not a web address.");
  sessionStorage.setItem(ATTEMPT_KEY, JSON.stringify({ ...request, returnTo } satisfies Attempt));
  return ok(location.assign(begun.value.AuthURL));
}

/** Exchanges a one-time token or the code of a provider for a token. Both are removed from the address first. */
export async function finishSignIn(app: App): Promise<void> {
  const { router, session, signInFailure } = app;
  const query = router.url.value.searchParams;
  const isCallback = location.pathname === SIGN_IN_PATH && query.has("state");
  if (!query.has("ott") && !isCallback) return;
  if (isCallback) history.replaceState(null, "", SIGN_IN_PATH);
  router.set({ ott: "" });
  if (!isCallback && !mayReplaceToken(app)) return;
  const secret = await (isCallback ? completeOidc(app, query) : exchange(app, query.get("ott") ?? ""));
  if (secret.ok) return session.use(secret.value);
  signInFailure.value = secret.failure;
  router.go(SIGN_IN_PATH);
}

/** Anyone can send a link with a one-time token, and the user would then work under the sender's name without noticing. */
function mayReplaceToken({ session }: App): boolean {
  return session.secret.peek() === "" || confirm("You are already signed in. Use the token of this link instead?");
}

async function exchange(app: App, OneTimeSecretID: string): Promise<Result<string>> {
  const answer = await send<{ Token: { SecretID: string } }>(app, "acl.onetime.exchange", { OneTimeSecretID });
  return answer.ok ? ok(answer.value.Token.SecretID) : answer;
}

async function completeOidc(app: App, query: URLSearchParams): Promise<Result<string>> {
  const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT_KEY) ?? "null") as Attempt | null;
  sessionStorage.removeItem(ATTEMPT_KEY);
  if (!attempt) return err("denied", "This tab has not begun a sign-in.", { hint: "Sign in again." });
  if (query.has("error"))
    return err("denied", `The provider refused the sign-in: ${query.get("error_description") ?? query.get("error")}`);
  const { returnTo, ...request } = attempt;
  const reply = { State: query.get("state"), Code: query.get("code"), Iss: query.get("iss") };
  const token = await send<{ SecretID: string }>(app, "acl.oidc.complete", { ...request, ...reply });
  if (!token.ok) return token;
  app.router.go(returnTo);
  return ok(token.value.SecretID);
}

async function send<T>({ session }: App, name: EndpointName, body: object): Promise<Result<T>> {
  const answer = await session.writes.call(name, { body: JSON.stringify(body) });
  return answer.ok ? ok(JSON.parse(answer.value.body) as T) : answer;
}
