/** Chooses the region that answers a request. */
import { BODY_BYTES_MAX, type EndpointName, endpoints } from "#core/api";
import { any, ref, struct, text } from "#core/schema";
import type { HttpPorts } from "../ports.ts";
import { type ApiRequest, decodeSharedBody } from "../request.ts";

/**
 * Returns the region that must answer a request, or undefined for this one. A rule runs before the caller is
 * authorized, on each server that the request passes. So it may run on a follower, whose state may lag.
 */
type RegionRule = (request: ApiRequest, ports: HttpPorts) => string | undefined;

/** These paths concern the agent that is asked, so they ignore the parameter `region`. */
const ABOUT_AGENT = /^\/(?:$|ui\b|v1\/(?:metrics|regions|agent\/(?!monitor|host|pprof)))/;

const JobRegion = struct("Job", { region: text(1), multiregion: any(2) });
const BodyRegions = struct("RequestRegions", { region: text(1), job: ref(2, () => JobRegion, { nullable: true }) });

/**
 * Returns the region that the body of a job request names. A region in the query takes precedence over the body's
 * `Region`, which takes precedence over the job's. An unreadable body is left for the handler to report.
 */
const regionOfJob: RegionRule = (request) => {
  const body = request.query("region") ? undefined : decodeSharedBody(BodyRegions, request);
  const named = body?.ok ? body.value.region || body.value.job?.region : undefined;
  return named === "global" ? undefined : named;
};

/** The endpoints that may be answered by another region although the query does not name one. */
const rules: ReadonlyMap<EndpointName, RegionRule> = new Map([
  ["jobs.register", regionOfJob],
  ["job.update", regionOfJob],
  ["job.plan", regionOfJob],
  ["job.validate", regionOfJob],
]);

/**
 * Whether a request submits a multi-region job while no region is really named `global`. API clients copy the region
 * `global` from such a job into the query, where it then means any region.
 */
function isMultiregionJob(request: ApiRequest, ports: HttpPorts): boolean {
  if (rules.get(request.endpoint) !== regionOfJob || ports.agent.regions().includes("global")) return false;
  const body = decodeSharedBody(BodyRegions, request);
  return body.ok && Boolean(body.value.job?.multiregion);
}

/** Says whether this server would have to parse a large job to find out where a request belongs. */
export function needsLargeJob({ endpoint, bodyBytes, query }: ApiRequest, ports: HttpPorts): boolean {
  if (rules.get(endpoint) !== regionOfJob || bodyBytes.length <= BODY_BYTES_MAX) return false;
  const named = query("region");
  return !named || named === ports.region || (named === "global" && !ports.agent.regions().includes(named));
}

export function destinationOf(request: ApiRequest, ports: HttpPorts): string {
  const named = request.query("region");
  if (named === "global" && isMultiregionJob(request, ports)) return ports.region;
  if (named && named !== ports.region && !ABOUT_AGENT.test(endpoints[request.endpoint].path)) return named;
  return rules.get(request.endpoint)?.(request, ports) || ports.region;
}
