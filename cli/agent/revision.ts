import { readFileSync } from "node:fs";

/** Returns the commit that the build has recorded. It tells the servers of a region apart during an upgrade. */
export function revision(): string {
  try {
    return readFileSync(new URL("../../revision", import.meta.url), "utf8").trim() || "unknown";
  } catch {
    return "unknown";
  }
}
