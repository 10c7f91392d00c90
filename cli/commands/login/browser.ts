import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { ApiResponse } from "#core/api";
import { err, failureOf, ok, type Result } from "#core/base";
import { struct, text } from "#core/schema";
import { type Context, launchBrowser } from "#cli/shell";

const CALLBACK_PATH = "/oidc/callback";
const BROWSER_WAIT_MS = 600_000;
const AuthUrlResponse = struct("AuthUrlResponse", { authUrl: text(1) });

/** Opens the identity provider's sign-in page, and receives its redirect on a local port. */
export async function signInWithBrowser(context: Context, methodName: string): Promise<Result<ApiResponse>> {
  const server = createServer();
  try {
    const redirectUri = await listen(server, context.flags.text("oidc-callback-addr") ?? "localhost:4649");
    if (!redirectUri.ok) return redirectUri;
    const request = { AuthMethodName: methodName, RedirectURI: redirectUri.value, ClientNonce: randomUUID() };
    const begun = await context.api.read("acl.oidc.begin", AuthUrlResponse, { body: JSON.stringify(request) });
    const url = begun.ok ? openBrowser(context, begun.value.authUrl) : begun;
    const returned = url.ok ? await awaitRedirect(server, url.value.searchParams.get("state"), context.signal) : url;
    if (!returned.ok) return returned;
    return await context.api.call("acl.oidc.complete", { body: JSON.stringify({ ...request, ...returned.value }) });
  } finally {
    server.close().closeAllConnections();
  }
}

/** Starts listening, and returns the redirect URI. */
async function listen(server: Server, address: string): Promise<Result<string>> {
  try {
    const { hostname, port } = new URL(`http://${address}`);
    await once(server.listen(Number(port || 80), hostname.replace(/^\[(.*)\]$/, "$1")), "listening");
    return ok(`http://${hostname}:${(server.address() as AddressInfo).port}${CALLBACK_PATH}`);
  } catch (error) {
    return err("io", `cannot listen on ${address}: ${failureOf(error).message}`, {
      hint: "end the other sign-in, or choose another address with -oidc-callback-addr",
    });
  }
}

function openBrowser(context: Context, address: string): Result<URL> {
  // Only web addresses are allowed, because `open` and `xdg-open` would also launch local files and programs.
  if (!/^https?:\/\//.test(address) || !URL.canParse(address))
    return err("invalid", `the server sent ${JSON.stringify(address)}, which is not a web address`);
  const url = new URL(address);
  context.io.err(`Sign in with your browser. If it does not open, visit:\n\n  ${url.href}\n\n`);
  launchBrowser(context, url);
  return ok(url);
}

/**
 * Waits for the provider's redirect. Requests with a different `state` parameter are ignored, because any web page can
 * send the browser to this port.
 */
function awaitRedirect(server: Server, state: string | null, signal: AbortSignal): Promise<Result<object>> {
  return new Promise((resolve) => {
    const giveUp = (): void => resolve(err("cancelled", "the sign-in was not completed in the browser"));
    if (signal.aborted) return giveUp();
    signal.addEventListener("abort", giveUp, { once: true });
    setTimeout(giveUp, BROWSER_WAIT_MS).unref();
    server.on("request", ({ url = "" }, response) => {
      const query = new URLSearchParams(url.slice(CALLBACK_PATH.length));
      if (!url.startsWith(`${CALLBACK_PATH}?`) || query.get("state") !== state)
        return void response.writeHead(404).end();
      response.once("close", () => resolve(resultOf(query)));
      response
        .writeHead(200, { "content-type": "text/plain" })
        .end("You can close this page and return to the terminal.\n");
    });
  });
}

function resultOf(query: URLSearchParams): Result<object> {
  const reason = query.get("error_description") ?? query.get("error");
  if (reason !== null) return err("denied", `the identity provider refused the sign-in: ${JSON.stringify(reason)}`);
  return ok({ State: query.get("state"), Code: query.get("code"), Iss: query.get("iss") });
}
