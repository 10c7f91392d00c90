import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeStatus } from "#integrations/envoy";

/**
 * The resources that an Envoy has refused, with the reasons. They are stored because Envoy's own admin interface does
 * not show refused routes.
 */
export type RefusedResources = readonly {
  readonly kind: string;
  readonly name: string;
  readonly version: string;
  readonly reason: string;
}[];

/** The file in the proxy's run folder that holds its `RefusedResources`. The process that runs the proxy writes it. */
export const REFUSED_FILE = "refused.json";

export function refusedIn(kinds: NonNullable<NodeStatus["kinds"]>): RefusedResources {
  return Object.entries(kinds).flatMap(([kind, { refused }]) =>
    [...refused].map(([name, { version, reason }]) => ({ kind, name, version, reason })),
  );
}

export function readRefused(folder: string): RefusedResources {
  try {
    return JSON.parse(readFileSync(join(folder, REFUSED_FILE), "utf8")) as RefusedResources;
  } catch {
    return [];
  }
}
