import type { RegionView } from "#core/api";
import type { Failure } from "#core/base";
import type { Context } from "#cli/shell";

/** Tracks the regions whose logs cannot be read, and reports each outage once. */
export class LogRegions {
  readonly #context: Context;
  /** The regions that were not current in the latest list of allocations. */
  readonly #skipped = new Set<string>();
  readonly #reported = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  get isIncomplete(): boolean {
    return this.#reported.size > 0;
  }

  isSkipped(region: string): boolean {
    return this.#skipped.has(region);
  }

  isReported(region: string): boolean {
    return this.#reported.has(region);
  }

  listed({ region, status, error }: RegionView): void {
    if (status !== "current") {
      this.#skipped.add(region);
      this.#lost(region, error);
    } else if (this.#skipped.delete(region)) this.#found(region);
  }

  /** Notes the outcome of a request for logs, which may show an outage before the list of allocations does. */
  read(region: string, reason: Failure | undefined): void {
    if (reason?.message.includes("No path to region")) this.#lost(region, "No path to region");
    else if (!reason && !this.#skipped.has(region)) this.#found(region);
  }

  #lost(region: string, reason: string): void {
    const { io, flags } = this.#context;
    if (!this.#reported.has(region))
      io.err(`Cannot read the logs in region ${region}${flags.bool("f") ? " for now" : ""}: ${reason}\n`);
    this.#reported.add(region);
  }

  #found(region: string): void {
    if (this.#reported.delete(region)) this.#context.io.err(`Region ${region} answers again.\n`);
  }
}
