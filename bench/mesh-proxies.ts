/** Starts the simulated proxies of a benchmark, and waits for what they report. */
import { fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EncodedResource } from "#integrations/envoy";
import type { Order, Report } from "./mesh-client.ts";

const CLIENT = join(import.meta.dirname, "mesh-client.js");
const LIMIT_MS = 60_000;

export class SimulatedProxies implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), "drover-bench-mesh-"));
  readonly socket = join(this.#folder, "ads.sock");
  readonly #child = fork(CLIENT, { execArgv: ["--max-old-space-size=4096"] });
  readonly #reports = new Map<string, Report>();
  #look: (() => void) | undefined;

  constructor() {
    this.#child.on("message", (said: Report) => {
      this.#reports.set(said.kind, said);
      this.changed();
    });
  }

  async order(order: Omit<Order, "socket">): Promise<void> {
    await this.report("ready");
    this.#child.send({ ...order, socket: this.socket });
  }

  /** Makes `until` check its condition again. */
  changed(): void {
    this.#look?.();
  }

  async report<K extends Report["kind"]>(kind: K): Promise<Extract<Report, { kind: K }>> {
    await this.until(kind, 1, () => this.#reports.has(kind));
    return this.#reports.get(kind) as Extract<Report, { kind: K }>;
  }

  /** Waits until a condition has been true for each of `count` proxies. */
  until(what: string, count: number, isTrueFor: (at: number) => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${what}: not within ${LIMIT_MS / 1000} s`)), LIMIT_MS);
      let at = 0;
      this.#look = () => {
        while (at < count && isTrueFor(at)) at++;
        if (at < count) return;
        clearTimeout(timer);
        this.#look = undefined;
        resolve();
      };
      this.#look();
    });
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/**
 * The size of the shortest possible response with this resource: its content, its name, its version, and its type URL,
 * which appears twice.
 */
export function neededBytes({ name, version, bytes }: EncodedResource): number {
  const type = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment";
  return bytes.length + name.length + version.length + 2 * type.length;
}
