import { ALL_REGIONS, AllRegionsAnswer, type ApiResponse, type EndpointName, type RegionView } from "#core/api";
import { ok, product, type Result } from "#core/base";
import type { Struct } from "#core/schema";
import { decodeJson } from "#core/wire";
import type { Located } from "#cli/render";
import type { Context } from "./context.ts";
import type { Flag } from "./flags.ts";

/** A command with this option also accepts `-region '*'`. */
export const allRegionsFlag: Flag = {
  name: "all-regions",
  type: "bool",
  help: "Shows all regions at once. A region that does not answer is shown with what is last known of it.",
};

export interface RegionRows<T> {
  readonly response: ApiResponse;
  readonly regions: readonly RegionView[];
  readonly rows: readonly (T & Required<Located>)[];
}

export function wantsAllRegions({ api }: Context): boolean {
  return api.region === ALL_REGIONS;
}

export function inRegion(context: Context, region: string): Context {
  return { ...context, api: context.api.inRegion(region) };
}

/** Reads a list or a single object from all regions, and notes in each row where it comes from. */
export async function readAllRegions<T>(
  { api }: Context,
  name: EndpointName,
  noun: Struct<T>,
  options?: Parameters<Context["api"]["call"]>[1],
): Promise<Result<RegionRows<T>>> {
  const response = await api.inRegion(ALL_REGIONS).call(name, options);
  if (!response.ok) return response;
  const answer = api.objectOf(response.value, AllRegionsAnswer);
  if (!answer.ok) return answer;
  const regions = answer.value.regions ?? [];
  const rows: (T & Required<Located>)[] = [];
  for (const { region, status, data } of regions)
    for (const item of [data ?? []].flat()) {
      const row = decodeJson(noun, item);
      if (!row.ok) return row;
      rows.push({ ...row.value, region, isLastKnown: status === "last-known" });
    }
  return ok({ response: response.value, regions, rows });
}

/**
 * Looks in all regions for an object that was not found in this region, and returns a hint that says where it is. Users
 * often copy an id from a table of all regions into a command that asks only one region.
 */
export async function hintAtOtherRegions<T>(
  context: Context,
  name: EndpointName,
  noun: Struct<T>,
  query: { readonly prefix: string; readonly namespace?: string },
  isWanted: (row: T) => boolean,
): Promise<string | undefined> {
  if (context.program === product.compatibleName) return undefined;
  const found = await readAllRegions(context, name, noun, { query });
  const regions = [...new Set(found.ok ? found.value.rows.filter(isWanted).map(({ region }) => region) : [])];
  if (regions.length === 0) return undefined;
  const place = `${regions.length === 1 ? "region" : "the regions"} ${regions.join(", ")}`;
  return `there is a match in ${place}; repeat the command with \`-region ${regions[0]}\``;
}
