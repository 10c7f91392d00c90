import type { SharingState } from "#core/model";
import type { ChangeSet, Store } from "#core/store";
import { Violation } from "../raft/ledger.ts";
import type { World } from "../region/world.ts";

const WRITES = new Set(["namespacePut", "namespaceDelete", "aclPolicyPut", "aclPolicyDelete"]);
const COPIES = new Set(["rulesCopy", "authorityChange", "leftoversDrop"]);

interface View {
  readonly rules: string;
  readonly role: SharingState["role"];
}

/** Returns the shared rules of a region as a string. Every simulated write sets a unique `description`. */
export function rulesOf({ namespaces, policies }: Store): string {
  return [...namespaces.values(), ...policies.rows.values()]
    .map(({ name, description }) => `${name}=${description}`)
    .join(" ");
}

/** Checks the promises of docs/decisions/0125-regions-copy-whole-states-of-the-rules.md after each command. */
export class RuleChecks {
  /** Whether a user has asked for `-force`. */
  isForceAllowed = false;
  /**
   * The rules after the last write. It becomes undefined when writes may legitimately be lost, that is, after a forced
   * takeover or when an authority loses its disks.
   */
  latest: string | undefined = "";
  readonly #world: World;
  readonly #views = new Map<string, View | undefined>();
  /** All states that an authority has had. */
  readonly #states = new Set([""]);
  /** The rules at each handover, by the id of the new authority. */
  readonly #handedOver = new Map<string, string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Notes that a region begins with empty disks. */
  begin(region: string): void {
    if ((this.#views.get(region)?.role ?? "follower") !== "follower") this.latest = undefined;
    this.#views.delete(region);
  }

  check(region: string, store: Store, { command = "", rows }: ChangeSet, configured: string): void {
    if (rows.length === 0 || !(WRITES.has(command) || COPIES.has(command))) return;
    const firstRole = configured === region ? "holder" : "follower";
    const before = this.#views.get(region) ?? { rules: "", role: firstRole };
    const [rules, state] = [rulesOf(store), store.sharing.row];
    const role = state?.role ?? firstRole;
    this.#views.set(region, { rules, role });
    if (WRITES.has(command)) return this.#written(region, before, rules);
    if (!this.#states.has(rules))
      throw new Violation("whole rules", `no authority ever had the rules of ${region}: ${rules}`);
    if (!state || role === before.role) return;
    if (role === "giver") this.#handedOver.set(state.authority.id, rules);
    if (role === "holder") this.#tookOver(region, state, rules);
  }

  #written(region: string, before: View, rules: string): void {
    if (before.role !== "holder") throw new Violation("one authority", `${region} accepts a write as a ${before.role}`);
    if (this.latest !== undefined && before.rules !== this.latest)
      throw new Violation("kept writes", `${region} changes the rules "${before.rules}" instead of "${this.latest}"`);
    if (this.latest !== undefined) this.latest = rules;
    this.#states.add(rules);
    this.#world.count("shared writes");
  }

  #tookOver(region: string, { authority }: SharingState, rules: string): void {
    const isForced = authority.previous === "";
    if (isForced && !this.isForceAllowed) throw new Violation("one authority", `${region} takes the authority unasked`);
    if (isForced) this.latest = undefined;
    else if (rules !== this.#handedOver.get(authority.id))
      throw new Violation(
        "kept writes",
        `${region} takes over with "${rules}" instead of "${this.#handedOver.get(authority.id)}"`,
      );
    this.#world.count(isForced ? "forced authorities" : "handovers");
  }
}
