/** Declares which requests accept `?region=*`, and their answer. */
import { any, bool, durationNs, type InferFields, int, list, ref, type Struct, struct, text, word } from "#core/schema";
import type { EndpointName } from "./endpoints.ts";

export const ALL_REGIONS = "*";

export const allRegionsEndpoints: ReadonlySet<EndpointName> = new Set([
  "attention.read",
  "jobs.list",
  "jobs.statuses",
  "job.read",
  "job.summary",
  "job.allocations",
  "job.evaluations",
  "job.deployments",
  "job.deployment",
  "job.scale.status",
  "allocations.list",
  "evaluations.list",
  "deployments.list",
  "nodes.list",
  "services.list",
  "service.read",
] as const);

const regionViewFields = {
  region: text(1),
  /** A region that does not answer is `last-known` if the server remembers its data, and otherwise `unknown`. */
  status: word(2, ["current", "last-known", "unknown", "refused"]),
  /** The reason why the data is not current. */
  error: text(3),
  index: int(4),
  ageNs: durationNs(5, { nullable: true }),
  /** Whether the last known list lacks rows, because the region has more than an overview holds. */
  isTruncated: bool(6),
  /** The answer of the endpoint in this region. The server appends it unparsed, so it must be the last field. */
  data: any(7),
};
export interface RegionView extends InferFields<typeof regionViewFields> {}
export const RegionView: Struct<RegionView> = struct("RegionView", regionViewFields);

const allRegionsAnswerFields = {
  /** A request that repeats this value in the parameter `indexes` waits for a change in any region. */
  indexes: text(1),
  nextToken: text(2),
  /** The server appends the regions one by one, so this must be the last field. */
  regions: list(
    3,
    ref.of(() => RegionView),
  ),
};
export interface AllRegionsAnswer extends InferFields<typeof allRegionsAnswerFields> {}
export const AllRegionsAnswer: Struct<AllRegionsAnswer> = struct("AllRegionsAnswer", allRegionsAnswerFields);
