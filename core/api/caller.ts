import { type Failure, failure } from "#core/base";
import { endpoints } from "./endpoints.ts";
import { routeOf } from "./router.ts";

/** The parts of a request that show whether a foreign web page caused it. */
export interface CallerHeaders {
  readonly method: string;
  readonly host: string | undefined;
  readonly origin: string | undefined;
  /** Holds the header `Sec-Fetch-Site`, which browsers set and scripts cannot change. */
  readonly site: string | undefined;
  /** `Sec-Fetch-Dest`: `document` when a person follows a link. */
  readonly destination: string | undefined;
  /** Whether the request changes something although its method is GET. */
  readonly isHiddenWrite?: boolean;
}

/** Extracts the `CallerHeaders` from the headers of a request. */
export function callerHeaders(
  method: string,
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
  url: string,
): CallerHeaders {
  const read = (name: string): string | undefined => headers[name]?.toString();
  return {
    method,
    host: read("host"),
    origin: read("origin"),
    site: read("sec-fetch-site"),
    destination: read("sec-fetch-dest"),
    isHiddenWrite: (read("origin") ?? read("sec-fetch-site")) !== undefined && isWriteRoute(method, url),
  };
}

/**
 * Whether the endpoint can change state. The method alone does not tell, because opening a WebSocket is a GET request,
 * and Nomad's API also starts garbage collection with GET.
 */
function isWriteRoute(method: string, url: string): boolean {
  const route = routeOf(method, url.split("?", 1)[0] ?? "");
  return route.kind === "endpoint" && ["write", "websocket"].includes(endpoints[route.name].kind);
}

/** The host names under which callers may reach this agent, in lower case. */
export interface HostNames {
  /** Lists the agent's own name and the address that it advertises. */
  readonly own: readonly string[];
  /** Lists the names from the configuration key `http_api_allowed_hosts`. */
  readonly allowed: readonly string[];
}

const KEY = "http_api_allowed_hosts";
/** The placeholder that hints use if the browser did not name a host. */
const SITE = "the site's host";
const READING = new Set(["GET", "HEAD", "OPTIONS"]);

/**
 * Refuses requests that a foreign web page sends through the browser of somebody who can reach this agent.
 *
 * Browsers state the origin of a page. A request that changes something must not have a foreign origin. That is not
 * enough, because a page can make its own host name point to this agent (DNS rebinding), and then its requests count as
 * same-origin. Therefore the agent also refuses a request whose `Host` header has a name that it does not know.
 * Programs send no `Origin` header, so the check of the origin does not affect them.
 */
export function refuseCaller(caller: CallerHeaders, names: HostNames): Failure | undefined {
  const { method, host, origin, site } = caller;
  const called = host?.toLowerCase() ?? "";
  if (!isKnownHost(called, names))
    return refused(`this agent is not known as ${JSON.stringify(called)}`, nameOf(called));
  if (site === "same-origin") return undefined;
  const from = hostOfOrigin(origin ?? "");
  if (READING.has(method) && !caller.isHiddenWrite) return refuseReader(caller, from, names);
  if (origin === undefined)
    return isForeign(site) ? refused("a page of another site may not change anything here", SITE) : undefined;
  if (from !== undefined && (from === called || names.allowed.includes(from))) return undefined;
  return refused(`a page of ${JSON.stringify(origin)} may not change anything here`, from ?? SITE);
}

/**
 * Refuses cross-site reads, except when the user follows a link. A foreign page cannot see the responses, but it could
 * exhaust the connection limit with blocking queries. Browsers limit connections only per host name, and the page can
 * use many names, such as `a1.localhost`.
 */
function refuseReader(
  { site, destination }: CallerHeaders,
  from: string | undefined,
  { allowed }: HostNames,
): Failure | undefined {
  if (!isForeign(site) || destination === "document") return undefined;
  if (from !== undefined && allowed.some((known) => nameOf(known) === nameOf(from))) return undefined;
  return refused("a page of another site may not read anything here", from ?? SITE);
}

export function isAllowedOrigin(origin: string, { allowed }: HostNames): boolean {
  return allowed.includes(hostOfOrigin(origin) ?? origin);
}

function hostOfOrigin(origin: string): string | undefined {
  return /^https?:\/\/([^/]+)$/.exec(origin.toLowerCase())?.[1];
}

function isForeign(site: string | undefined): boolean {
  return site === "cross-site" || site === "same-site";
}

function isKnownHost(called: string, { own, allowed }: HostNames): boolean {
  // Only programs leave out the host. Browsers always send it.
  if (called === "") return true;
  const name = nameOf(called);
  if (name === "") return false;
  if (isAddress(name) || name === "localhost" || name.endsWith(".localhost")) return true;
  return [...own, ...allowed].some((known) => nameOf(known) === name);
}

/** Returns the host without its port and without a final dot. The result is empty if the string is not a valid host. */
function nameOf(host: string): string {
  return /^(\[[0-9a-f:.]+\]|[^:[\]]+?)\.?(:\d*)?$/.exec(host)?.[1] ?? "";
}

function isAddress(name: string): boolean {
  return name.startsWith("[") || /^\d{1,3}(\.\d{1,3}){3}$/.test(name);
}

function refused(message: string, missing: string): Failure {
  return failure("denied", message, {
    field: KEY,
    hint: `if that is intended, add ${JSON.stringify(missing)} to ${KEY} in the agent's configuration`,
  });
}
