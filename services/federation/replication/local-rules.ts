import { ok, type Result, uuidFrom } from "#core/base";
import type { Authority, SharingState } from "#core/model";
import { isAboutOwnRules, Journal, successor, supersedes } from "#core/sharing";
import type { ChangeSet } from "#core/store";
import type { ReplicationPorts } from "./ports.ts";

/** This region's copy of the rules and what it knows about their authority. All parts of the replication share it. */
export class LocalRules {
  readonly ports: ReplicationPorts;
  journal: Journal;
  /**
   * Increases whenever another region may have become reachable. A follower that is backing off then retries at once.
   */
  contacts = 0;
  readonly #waiting = new Set<() => void>();

  constructor(ports: ReplicationPorts) {
    this.ports = ports;
    this.journal = new Journal(ports.store());
  }

  get state(): SharingState | undefined {
    return this.ports.store().sharing.row;
  }

  get authority(): Authority | null {
    return this.state?.authority ?? null;
  }

  get authoritativeRegion(): string {
    return this.authority?.region ?? this.ports.configured;
  }

  /** Whether this region holds the authority. Until an authority has been stored, the configuration decides. */
  get isHolder(): boolean {
    return this.state ? this.state.role === "holder" : this.ports.configured === this.ports.regions.own;
  }

  get otherRegions(): string[] {
    return this.ports.regions.names().filter((region) => region !== this.ports.regions.own);
  }

  changed(changes: ChangeSet): void {
    if (changes.rows.length === 0) return;
    this.journal.note(changes, this.ports.store(), this.ports.clock.monotonicMs());
    if (this.journal.lastIndex === changes.index || changes.rows.some(({ table }) => table === "shared_rules"))
      this.wake();
  }

  noteContact(): void {
    this.contacts++;
    this.wake();
  }

  wake(): void {
    for (const check of this.#waiting) check();
  }

  /** Waits until a change of the rules meets a condition. Resolves with false after the timeout or an abort. */
  until(isMet: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    if (isMet() || signal?.aborted) return Promise.resolve(isMet());
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#waiting.delete(check);
        signal?.removeEventListener("abort", end);
        resolve(isMet());
      };
      const check = (): void => void (isMet() && end());
      const timer = this.ports.timers.after(timeoutMs, end);
      this.#waiting.add(check);
      signal?.addEventListener("abort", end);
    });
  }

  /** Follows the authority that another region reports, if it is newer than the known one. */
  async learn(other: Authority | null, from: string): Promise<Result<unknown>> {
    const known = this.state?.authority;
    if (!other || !isAboutOwnRules(other, from, known, this.ports.configured) || !supersedes(other, known))
      return ok(undefined);
    return this.adopt(other, "follower");
  }

  /** Makes `region` the authority, with an epoch above those of both the stored authority and `sent`. */
  async appoint(region: string, role: "holder" | "giver", sent: Authority | null): Promise<Result<Authority>> {
    const { regions, random, configured } = this.ports;
    const known = [this.authority, sent].filter((each) => each !== null);
    const next = { region, previous: role === "giver" ? regions.own : "", id: uuidFrom(random) };
    const authority = successor(known, next, configured);
    const written = await this.adopt(authority, role);
    return written.ok ? ok(authority) : written;
  }

  /** Stores an authority. `joins` says that an operator has agreed to replace the rules of this region. */
  adopt(authority: Authority, role: SharingState["role"], joins = false): Promise<Result<unknown>> {
    const payload = { authority, role, joins, ownRegion: this.ports.regions.own };
    return this.ports.propose({ name: "authorityChange", payload });
  }
}
