import { type HostNames, isAllowedOrigin } from "./caller.ts";

type RequestHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;
type ResponseHeaders = Readonly<Record<string, string>>;

/**
 * The routes that any web page may read. The statistics contain no secrets, and the other routes need the id of an
 * allocation, which a foreign page cannot find out.
 */
const FOR_ANY_PAGE = /^\/v1\/client\/(?:stats$|fs\/|allocation\/)/;
/** The routes that only the pages in `http_api_allowed_hosts` may use. See docs/decisions/0135-cors-keeps-secrets.md. */
const FOR_ALLOWED_PAGES = /^\/v1\/(?:client\/metadata$|vars$|var\/)/;
const EXPOSED = "X-Nomad-Index, X-Nomad-KnownLeader, X-Nomad-LastContact, X-Nomad-NextToken, X-Drover-Hint";

/** Whether the answer of a route depends on the header `Origin`. */
export function offersCors(path: string): boolean {
  return FOR_ANY_PAGE.test(path) || FOR_ALLOWED_PAGES.test(path);
}

/** Returns the headers that let the calling web page read the answer. There are none if it may not. */
export function corsHeaders(path: string, headers: RequestHeaders, names: HostNames): ResponseHeaders {
  const origin = headers["origin"]?.toString();
  if (origin === undefined || !offersCors(path)) return {};
  if (!FOR_ANY_PAGE.test(path) && !isAllowedOrigin(origin, names)) return {};
  return { "Access-Control-Allow-Origin": "*", "Access-Control-Expose-Headers": EXPOSED };
}

/**
 * Returns the headers of the answer to a preflight request, or undefined for any other request. The browser proceeds only
 * if the answer also has the `corsHeaders`.
 */
export function preflightHeaders(method: string, path: string, headers: RequestHeaders): ResponseHeaders | undefined {
  const wanted = headers["access-control-request-method"]?.toString();
  if (method !== "OPTIONS" || wanted === undefined || !offersCors(path)) return undefined;
  const names = headers["access-control-request-headers"]?.toString();
  return {
    "Access-Control-Allow-Methods": wanted,
    ...(names !== undefined && { "Access-Control-Allow-Headers": names }),
    Vary: "Accept-Encoding, Origin, Access-Control-Request-Method, Access-Control-Request-Headers",
  };
}
