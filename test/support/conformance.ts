import { existsSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "./checkout.ts";

const shared = process.env["DROVER_SHARED"] ?? join(checkout, "../shared");

/** Returns the folder that holds a set of recorded answers. */
export function conformanceFolder(name: string): string {
  return join(shared, "conformance", name);
}

/** Whether the recorded answers exist. Tests are skipped without them, except in CI, where this throws. */
export function isConformancePresent(name: string): boolean {
  const folder = conformanceFolder(name);
  if (existsSync(folder)) return true;
  if (process.env["CI"]) throw new Error(`no golden cases at ${folder}: set DROVER_SHARED`);
  return false;
}
