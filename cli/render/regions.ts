import type { RegionView } from "#core/api";
import { ago } from "./times.ts";

/** The rows of a table have these fields if they come from all regions. */
export interface Located {
  readonly region?: string;
  readonly isLastKnown?: boolean;
}

export function regionHeader(rows: readonly Located[]): string[] {
  return rows[0]?.region === undefined ? [] : ["Region"];
}

export function regionCell({ region, isLastKnown }: Located): string[] {
  return region === undefined ? [] : [isLastKnown ? `${region} (last known)` : region];
}

/** Explains the regions whose data is not current. Unless it is empty, the text begins with a blank line. */
export function regionNotes(regions: readonly RegionView[]): string {
  const notes = regions.filter(({ status }) => status !== "current").map((region) => `${noteOn(region)}\n`);
  return notes.length === 0 ? "" : `\n${notes.join("")}`;
}

function noteOn({ region, status, error, ageNs, isTruncated }: RegionView): string {
  if (status === "refused") return `Region ${region} has refused the request: ${error}`;
  const away = `Region ${region} does not answer (${error}).`;
  if (status === "unknown") return `${away} Its last state is not known.`;
  const known = `${away} Its last known state is from ${ago(0, (ageNs ?? 0) / 1e6)}`;
  return isTruncated ? `${known}, and is incomplete.` : `${known}.`;
}
