/** Chooses the region that answers a request. */
import { type EndpointName, endpoints } from "#core/api";
import { ref, struct, text } from "#core/schema";
import type { HttpPorts } from "../ports.ts";
import { type ApiRequest, decodeSharedBody } from "../request.ts";

/**
 * Returns the region that must answer a request, or undefined for this one. A rule runs before the caller is
 * authenticated, on each server that the request passes. So it may run on a follower, whose state may lag.
 */
type RegionRule = (request: ApiRequest, ports: HttpPorts) => string | undefined;

/** These paths concern the agent that is asked, so they ignore the parameter `region`. */
const ABOUT_AGENT = /^\/(?:$|ui\/|v1\/(?:metrics|regions|agent\/(?!monitor|host|pprof)))/;

const JobRegion = struct("Job", { region: text(1) });
const BodyRegions = struct("RequestRegions", { region: text(1), job: ref(2, () => JobRegion, { nullable: true }) });

/** The query takes precedence over the body, and the body over its job. The handler reports an unreadable body. */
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

export function destinationOf(request: ApiRequest, ports: HttpPorts): string {
  const named = request.query("region");
  if (named && named !== ports.region && !ABOUT_AGENT.test(endpoints[request.endpoint].path)) return named;
  return rules.get(request.endpoint)?.(request, ports) || ports.region;
}
