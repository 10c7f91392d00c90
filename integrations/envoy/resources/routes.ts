import type { ChainNode, DiscoveryChain, HeaderModifiers, HttpMatch, LoadBalancer, RouteDefinition } from "#core/mesh";
import { parseDuration } from "#core/values";
import type { HeaderValueOptionJson } from "#envoy/envoy/config/core/v3/base";
import type { RouteConfigurationJson } from "#envoy/envoy/config/route/v3/route";
import type {
  QueryParameterMatcherJson,
  RetryPolicyJson,
  RouteActionJson,
  RouteActionHashPolicyJson,
  RouteJson,
  RouteMatchJson,
} from "./route-types.ts";
import type { Upstream } from "../snapshot.ts";
import { clusterNameOf, type MirrorCluster, mirrorCluster } from "./clusters.ts";
import { seconds } from "./common.ts";
import { headerMatch } from "./rbac.ts";

/** The sum of all weights. A weight of 1 is 0.01 %. */
const WEIGHT_SUM = 10_000;
/**
 * The maximum depth of nested splitters. Real chains have a few levels; the limit guards against a loop in Consul's
 * data.
 */
const DEPTH_MAX = 16;

/**
 * Returns the routes of an upstream. They are a resource of their own, which the listener refers to by the upstream's
 * ID, so that new weights do not replace the listener.
 */
export function routesOf(upstream: Upstream): RouteConfigurationJson {
  const { id, chain } = upstream;
  const start = chain.Nodes[chain.StartNode];
  const routes = start ? nodeRoutes(upstream, start) : [];
  return {
    name: id,
    virtualHosts: [{ name: id, domains: ["*"], routes }],
    // Envoy refuses routes to missing clusters only with this setting. Otherwise it accepts them and answers with
    // status 503.
    validateClusters: true,
  };
}

function nodeRoutes(upstream: Upstream, node: ChainNode): RouteJson[] {
  if (node.Type !== "router") return [{ match: { prefix: "/" }, route: actionOf(upstream, node) }];
  return (node.Routes ?? []).flatMap(({ Definition: definition, NextNode: next }) => {
    const target = upstream.chain.Nodes[next];
    return target ? [routeOf(upstream, definition, target)] : [];
  });
}

function routeOf(upstream: Upstream, definition: RouteDefinition | undefined, target: ChainNode): RouteJson {
  const destination = definition?.Destination;
  return {
    match: matchOf(definition),
    route: { ...actionOf(upstream, target), ...destinationOf(destination) },
    ...headerChanges(destination?.RequestHeaders, destination?.ResponseHeaders),
  };
}

function matchOf(definition: RouteDefinition | undefined): RouteMatchJson {
  const http = definition?.Match?.HTTP;
  if (!http) return { prefix: "/" };
  const headers = (http.Header ?? []).map(headerMatch);
  const methods = http.Methods ?? [];
  if (methods.length > 0) headers.push({ name: ":method", stringMatch: { safeRegex: { regex: methods.join("|") } } });
  const query = (http.QueryParam ?? []).map(queryMatch);
  return {
    ...pathOf(http),
    ...(http.CaseInsensitive && { caseSensitive: false }),
    ...(headers.length > 0 && { headers }),
    ...(query.length > 0 && { queryParameters: query }),
  };
}

function pathOf(http: {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
}): RouteMatchJson {
  if (http.PathExact) return { path: http.PathExact };
  if (http.PathRegex) return { safeRegex: { regex: http.PathRegex } };
  return { prefix: http.PathPrefix || "/" };
}

function queryMatch({ Name: name, Exact: exact, Regex: regex }: HttpMatch): QueryParameterMatcherJson {
  if (exact) return { name, stringMatch: { exact } };
  if (regex) return { name, stringMatch: { safeRegex: { regex } } };
  return { name, presentMatch: true };
}

/** Returns the destination of a route: one cluster, or several with weights. */
function actionOf(upstream: Upstream, node: ChainNode): RouteActionJson {
  const { chain } = upstream;
  const shares = node.Type === "splitter" ? sharesOf(chain, node, 1, 0) : undefined;
  const clusters = shares?.flatMap(({ cluster, weight }) => (weight > 0 ? [cluster] : []));
  return {
    ...(shares ? splitOf(shares) : { cluster: clusterNameOf(chain, node) }),
    ...hashing(node.LoadBalancer),
    ...mirroring(upstream, clusters ?? [clusterNameOf(chain, node)]),
  };
}

/**
 * Returns the mirror policy of a route that leads to `clusters`. A route gets none if it leads only to other services.
 * It also gets none if it leads only to the subset that receives the copies, since that subset would get each request
 * twice.
 */
function mirroring(upstream: Upstream, clusters: readonly string[]): RouteActionJson {
  const mirror = mirrorCluster(upstream);
  if (!mirror || !clusters.some((cluster) => isMirrored(upstream, cluster, mirror))) return {};
  const numerator = Math.round(mirror.percent * 100);
  const runtimeFraction = { defaultValue: { numerator, denominator: "TEN_THOUSAND" as const } };
  return { requestMirrorPolicies: [{ cluster: mirror.name, runtimeFraction }] };
}

function isMirrored({ chain }: Upstream, cluster: string, { of }: MirrorCluster): boolean {
  const target = Object.values(chain.Targets).find(({ Name: name }) => name === cluster);
  return cluster !== of && target?.Service === chain.ServiceName;
}

interface Share {
  readonly cluster: string;
  readonly weight: number;
  readonly changes: ReturnType<typeof headerChanges>;
}

function splitOf(shares: readonly Share[]): RouteActionJson {
  const weights = wholeWeights(shares.map((share) => share.weight));
  return {
    weightedClusters: {
      clusters: shares.map(({ cluster, changes }, at) => ({ name: cluster, weight: weights[at] ?? 0, ...changes })),
    },
  };
}

function sharesOf(chain: DiscoveryChain, node: ChainNode, factor: number, depth: number): Share[] {
  return (node.Splits ?? []).flatMap(({ Definition: definition, Weight: weight = 0, NextNode: next }) => {
    const target = chain.Nodes[next];
    if (!target || depth >= DEPTH_MAX) return [];
    const changes = headerChanges(definition?.RequestHeaders, definition?.ResponseHeaders);
    if (target.Type === "splitter")
      return sharesOf(chain, target, (factor * weight) / 100, depth + 1).map((share) => ({
        ...share,
        changes: { ...changes, ...share.changes },
      }));
    return [{ cluster: clusterNameOf(chain, target), weight: factor * weight, changes }];
  });
}

/** Converts percentages to whole weights that add up to `WEIGHT_SUM`. The largest weight absorbs the rounding error. */
export function wholeWeights(percents: readonly number[]): number[] {
  const whole = percents.map((percent) => Math.round(percent * 100));
  const largest = whole.indexOf(Math.max(...whole));
  const rest = WEIGHT_SUM - whole.reduce((sum, weight) => sum + weight, 0);
  // A larger difference is not a rounding error, so the weights stay as given.
  if (largest === -1 || Math.abs(rest) > whole.length) return whole;
  return whole.map((weight, at) => (at === largest ? weight + rest : weight));
}

function destinationOf(destination: RouteDefinition["Destination"] | undefined): RouteActionJson {
  if (!destination) return {};
  const timeout = timeoutOf(destination.RequestTimeout);
  const idleTimeout = timeoutOf(destination.IdleTimeout);
  const retryPolicy = retriesOf(destination);
  return {
    ...(destination.PrefixRewrite && { prefixRewrite: destination.PrefixRewrite }),
    ...(timeout !== undefined && { timeout }),
    ...(idleTimeout !== undefined && { idleTimeout }),
    ...(retryPolicy && { retryPolicy }),
  };
}

/** Converts a time limit. A negative value means no limit; 0 or a missing value keeps Envoy's default. */
function timeoutOf(value: string | number | undefined): `${number}s` | undefined {
  if (value === undefined || value === "") return undefined;
  const valueNs = typeof value === "number" ? value : parseDuration(value);
  if (typeof valueNs !== "number" || valueNs === 0) return undefined;
  return seconds(Math.max(0, valueNs) / 1e6);
}

function retriesOf(destination: NonNullable<RouteDefinition["Destination"]>): RetryPolicyJson | undefined {
  const codes = destination.RetryOnStatusCodes ?? [];
  const reasons = [
    ...(destination.RetryOnConnectFailure ? ["connect-failure"] : []),
    ...(destination.RetryOn ?? []),
    ...(codes.length > 0 ? ["retriable-status-codes"] : []),
  ];
  if (reasons.length === 0) return undefined;
  return {
    retryOn: [...new Set(reasons)].join(","),
    ...(destination.NumRetries && { numRetries: destination.NumRetries }),
    ...(codes.length > 0 && { retriableStatusCodes: [...codes] }),
  };
}

interface HeaderChangesJson {
  requestHeadersToAdd?: HeaderValueOptionJson[];
  requestHeadersToRemove?: string[];
  responseHeadersToAdd?: HeaderValueOptionJson[];
  responseHeadersToRemove?: string[];
}

function headerChanges(
  request: HeaderModifiers | null | undefined,
  response: HeaderModifiers | null | undefined,
): HeaderChangesJson {
  const [requestAdd, responseAdd] = [additions(request), additions(response)];
  const [requestRemove, responseRemove] = [request?.Remove ?? [], response?.Remove ?? []];
  return {
    ...(requestAdd.length > 0 && { requestHeadersToAdd: requestAdd }),
    ...(requestRemove.length > 0 && { requestHeadersToRemove: [...requestRemove] }),
    ...(responseAdd.length > 0 && { responseHeadersToAdd: responseAdd }),
    ...(responseRemove.length > 0 && { responseHeadersToRemove: [...responseRemove] }),
  };
}

function additions(modifiers: HeaderModifiers | null | undefined): HeaderValueOptionJson[] {
  const of = (
    headers: Readonly<Record<string, string>> | null | undefined,
    appendAction: "APPEND_IF_EXISTS_OR_ADD" | "OVERWRITE_IF_EXISTS_OR_ADD",
  ): HeaderValueOptionJson[] =>
    Object.entries(headers ?? {}).map(([key, value]) => ({ header: { key, value }, appendAction }));
  return [...of(modifiers?.Add, "APPEND_IF_EXISTS_OR_ADD"), ...of(modifiers?.Set, "OVERWRITE_IF_EXISTS_OR_ADD")];
}

function hashing(balancer: LoadBalancer | undefined): RouteActionJson {
  const hashPolicy = (balancer?.HashPolicies ?? []).map((policy): RouteActionHashPolicyJson => {
    const terminal = policy.Terminal ? { terminal: true } : {};
    if (policy.SourceIP) return { connectionProperties: { sourceIp: true }, ...terminal };
    const name = policy.FieldValue ?? "";
    if (policy.Field === "query_parameter") return { queryParameter: { name }, ...terminal };
    if (policy.Field !== "cookie") return { header: { headerName: name }, ...terminal };
    const { Session: session, TTL: ttl, Path: path } = policy.CookieConfig ?? {};
    const lifetime = session ? ("0s" as const) : timeoutOf(ttl);
    return {
      cookie: { name, ...(lifetime !== undefined && { ttl: lifetime }), ...(path && { path }) },
      ...terminal,
    };
  });
  return hashPolicy.length > 0 ? { hashPolicy } : {};
}
