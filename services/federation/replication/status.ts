import type { Result } from "#core/base";
import type { RegionReplication } from "#core/model";
import type { Report } from "./messages.ts";

/** Combines what a region says about itself with what the authority knows about it. */
export function statusOf(region: string, reports: ReadonlyMap<string, Result<Report>>, own: Report): RegionReplication {
  const [report, ofAuthority] = [reports.get(region), reports.get(own.follows)];
  const seen = ofAuthority?.ok ? ofAuthority.value.followers?.find((each) => each.region === region) : undefined;
  const row = seen ?? { region, status: "behind", pendingChanges: null, lagNs: null, lastContactNs: null, problem: "" };
  if (!report?.ok) {
    const lastContactNs = region === own.follows ? own.lastContactNs : row.lastContactNs;
    return { ...row, status: "unreachable", lastContactNs, problem: report?.failure.message ?? "" };
  }
  const { follows, isHolder, problem, lastContactNs } = report.value;
  if (follows !== own.follows)
    return { ...row, status: "independent", problem: `it uses the rules of region "${follows}"` };
  if (isHolder) return { ...row, status: "authority", pendingChanges: 0, lagNs: 0 };
  return {
    ...row,
    status: problem === "" ? row.status : "stalled",
    lastContactNs: row.lastContactNs ?? lastContactNs,
    problem,
  };
}
