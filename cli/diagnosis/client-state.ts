import { existsSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";

/** Returns what a client has stored about its allocations, as JSON. It takes a data directory or a state directory. */
export async function clientState(folder: string): Promise<Result<string>> {
  const { inspectAllocations } = await import("#client/alloc");
  const inner = join(folder, "client");
  try {
    return ok(JSON.stringify({ Allocations: inspectAllocations(existsSync(inner) ? inner : folder) }));
  } catch (error) {
    return err("io", failureOf(error).message, {
      hint: "name the data_dir or the state_dir of a client, and run this as its user",
    });
  }
}
