import { readFileSync } from "node:fs";

/** Returns the commit that the build has recorded. During an upgrade, it shows which servers run which build. */
export function revision(): string {
  try {
    return readFileSync(new URL("../../revision", import.meta.url), "utf8").trim() || "unknown";
  } catch {
    return "unknown";
  }
}
