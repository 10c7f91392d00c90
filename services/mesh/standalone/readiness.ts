import { isSame, type ProcessIdentity } from "#client/process";

/**
 * The maximum time for which an Envoy counts as ready without a connection to its control plane. It normally reconnects
 * within two seconds, but may take longer on a busy machine.
 */
const AWAY_MAX_MS = 10_000;

/**
 * Decides whether a proxy is reported as healthy: Envoy must run and have accepted its listener. An Envoy that was just
 * adopted, or that lost its control plane a moment ago, still serves requests. Such an Envoy counts as ready for a
 * while, because reporting it as unhealthy would take a working service out of use.
 */
export class Readiness {
  readonly #nowMs: () => number;
  #known: { readonly envoy: ProcessIdentity; readonly atMs: number } | undefined;

  /** `adopted` is an Envoy that an earlier process started. It counts as ready until it has had time to connect. */
  constructor(nowMs: () => number, adopted: ProcessIdentity | undefined) {
    this.#nowMs = nowMs;
    this.#know(adopted);
  }

  /**
   * `hasListener` says whether Envoy has accepted its listener. It is undefined while Envoy is not connected to the
   * control plane.
   */
  isReady(hasListener: boolean | undefined, envoy: ProcessIdentity | undefined): boolean {
    if (hasListener) this.#know(envoy);
    if (hasListener !== undefined) return hasListener;
    const known = this.#known;
    if (!known || (envoy !== undefined && envoy.pid !== known.envoy.pid)) return false;
    return this.#nowMs() - known.atMs < AWAY_MAX_MS && isSame(known.envoy);
  }

  #know(envoy: ProcessIdentity | undefined): void {
    if (envoy) this.#known = { envoy, atMs: this.#nowMs() };
  }
}
