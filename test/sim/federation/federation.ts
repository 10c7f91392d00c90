import type { Authority } from "#core/model";
import type { Store } from "#core/store";
import { Region } from "../region/region.ts";
import type { Federated } from "../region/federated.ts";
import type { World } from "../region/world.ts";
import { WideNetwork } from "./network.ts";
import { RolloutChecks } from "./rollout-checks.ts";
import { RuleChecks } from "./rule-checks.ts";
import { type FederationScenario, regionNames } from "./scenario.ts";

/** One region of the federation. It outlives its `Region`, which is replaced if it returns with empty disks. */
export class Site {
  readonly name: string;
  readonly number: number;
  region: Region;
  life = 1;
  isLost = false;
  /** Whether a fault has hit one of its machines. */
  isDisturbed = false;
  readonly #federation: Federation;

  constructor(federation: Federation, number: number) {
    this.#federation = federation;
    this.name = regionNames[number - 1] as string;
    this.number = number;
    this.region = this.#build(regionNames[0]);
  }

  /** The state after all commands that the region has committed. */
  get store(): Store {
    return this.region.history.store;
  }

  get authority(): Authority | undefined {
    return this.store.sharing.row?.authority;
  }

  /** The name of the region that this one regards as the authority. */
  get follows(): string {
    return this.authority?.region ?? (this.region.federated as Federated).authority;
  }

  get isHolder(): boolean {
    return (this.store.sharing.row?.role ?? "holder") === "holder" && this.follows === this.name;
  }

  /** Replaces all machines. The new servers are configured with the present authority, as docs/regions.md asks. */
  replace(): void {
    const { follows } = this.#federation.bestInformed;
    this.life++;
    this.region = this.#build(follows);
  }

  #build(authority: string): Region {
    const { scenario, network, rollouts, rules } = this.#federation;
    const { name, number, life } = this;
    const size = scenario.regions[number - 1] as FederationScenario["regions"][number];
    // Single servers run without `rare-paths`. One of those paths delays a read until the next Raft tick, but a single
    // server stops ticking, so the read would never finish.
    const conditions = scenario.conditions.filter((each) => each !== "rare-paths" || size.servers > 1);
    const own = {
      ...scenario,
      ...size,
      conditions,
      isFailover: false,
      aimsAtLeader: true,
      raftMultiplier: 3,
      faults: [],
      chores: [],
    };
    // The regions join each other in a ring, so that they find each other even if one is lost.
    const joins = `127.${(number % scenario.regions.length) + 1}.0.1`;
    const check: Federated["check"] = (store, changes) => {
      rollouts.check(name, changes);
      rules.check(name, store, changes, authority);
    };
    const region = new Region(network, number, own, { name, life, joins, authority, check });
    const offsetMs = network.world.randomOf(`clock of ${name}`).below(scenario.skewMs + 1);
    for (const { host } of region.machines) host.wallOffsetMs = offsetMs;
    rollouts.begin(name, region.history.store);
    rules.begin(name);
    return region;
  }
}

/** The regions of one run, and the checks that see all of them. */
export class Federation {
  readonly world: World;
  readonly scenario: FederationScenario;
  readonly network: WideNetwork;
  readonly rollouts: RolloutChecks;
  readonly rules: RuleChecks;
  readonly sites: readonly Site[];

  constructor(world: World, scenario: FederationScenario) {
    this.world = world;
    this.scenario = scenario;
    this.network = new WideNetwork(world, scenario.conditions.includes("lossy-network"));
    this.rollouts = new RolloutChecks(world);
    this.rules = new RuleChecks(world);
    this.sites = scenario.regions.map((_, at) => new Site(this, at + 1));
  }

  /** The regions that are not lost for good. */
  get living(): Site[] {
    return this.sites.filter(({ isLost }) => !isLost);
  }

  /** The region that knows the newest authority. Among several, the one that has lost its data least often wins. */
  get bestInformed(): Site {
    const epochOf = (site: Site): number => site.authority?.epoch ?? 0;
    return this.living.sort((one, other) => epochOf(other) - epochOf(one) || one.life - other.life)[0] as Site;
  }

  site(name: string): Site {
    return this.sites.find((each) => each.name === name) as Site;
  }
}
