import { uncheckedCaller } from "#core/acl";
import { type Logger, noLeader, ok, Prng, type Result } from "#core/base";
import type { Command } from "#core/fsm";
import type { FailureMode } from "#core/model";
import type { JobWish, RolloutAccepted, RolloutRequest } from "#core/rollout";
import type { ChangeSet, Store } from "#core/store";
import type { Consensus } from "#server/consensus";
import { createUserServices, openRollouts, type RolloutsPart, type UserServices } from "#cli/agent";
import { ManualTime } from "#test/clients";
import { RolloutWorld } from "#test/models";
import { RegionNetwork } from "./network.ts";

const logger: Logger = { log: () => {}, child: () => logger };

/** Describes the job `web`. */
export interface JobShape {
  readonly regions: readonly string[];
  /** The argument of the task. Changing it causes the allocations to be replaced. */
  readonly text: string;
  /** The regions in which the allocations of this version fail. */
  readonly breaksIn?: readonly string[];
  /** The count in each region. */
  readonly count?: number;
  readonly maxParallel?: number;
  readonly onFailure?: FailureMode;
  /** Fields of the group's `update` block and of the job, as the API spells them. */
  readonly update?: object;
  readonly job?: object;
  readonly checkIndexes?: ReadonlyMap<string, number>;
}

function jobText(shape: JobShape): string {
  const { regions, text, breaksIn = [], count: Count = 1, maxParallel = 1, onFailure = "", update, job } = shape;
  const task = { Name: "web", Driver: "raw_exec", Config: { command: "/bin/true", args: [text] } };
  const Regions = regions.map((Name) => ({ Name, Count, Meta: { breaks: String(breaksIn.includes(Name)) } }));
  const Multiregion = { Strategy: { MaxParallel: maxParallel, OnFailure: onFailure }, Regions };
  const Update = update && { MaxParallel: 1, HealthyDeadline: 20e9, ProgressDeadline: 30e9, ...update };
  const TaskGroups = [{ Name: "web", Count: 0, Tasks: [task], Update }];
  return JSON.stringify({ ID: "web", Multiregion, TaskGroups, ...job });
}

/** One region. Its leader can be replaced by one that knows only a snapshot of the state. */
class Region {
  readonly world: RolloutWorld;
  services!: UserServices;
  part!: RolloutsPart;
  #term = 0;
  readonly #open: (consensus: Consensus) => void;

  constructor(name: string, network: RegionNetwork, time: ManualTime, seed: number) {
    const world = (this.world = new RolloutWorld(2, seed));
    world.fate = (version) =>
      world.store.jobVersion("default", "web", version)?.meta?.["breaks"] === "true"
        ? { failsAfter: 2 }
        : { healthyAfter: 10 };
    const machine = { clock: time, timers: time, random: world.random, logger };
    const [settings, disk] = [{}, { refusal: undefined }];
    this.#open = (consensus) => {
      const options = { settings, region: name, maxSourceBytes: 0 };
      this.services = createUserServices(options, machine, { consensus, disk, nodeEvaluations: () => [] });
      const regions = network.regionsOf(name);
      this.part = openRollouts(settings, { consensus, regions, jobs: this.services.jobs, disk }, machine);
      this.part.rollouts.lead(true);
    };
    this.#open(this.#consensus());
  }

  get store(): Store {
    return this.world.store;
  }

  get deploymentId(): string {
    return this.store.rollouts.deploymentOf("default", "web")?.id ?? "";
  }

  changeLeader(): void {
    this.part.rollouts.lead(false);
    this.world.restart();
    this.#open(this.#consensus());
  }

  /** Creates a fake consensus for a new term. It applies commands immediately, and refuses them after that term. */
  #consensus(): Consensus {
    const [{ world }, term] = [this, ++this.#term];
    const log = {
      get store() {
        return world.store;
      },
      propose: async (command: Command) => {
        await Promise.resolve();
        if (term !== this.#term) return noLeader;
        const { outcome, changes } = world.apply(command);
        return outcome.ok ? ok({ index: changes.index, outcome: outcome.value }) : outcome;
      },
      onApplied: (listener: (changes: ChangeSet) => void) => void (world.onApplied = listener),
      onLeadership: () => {},
    };
    return log as unknown as Consensus;
  }
}

/** Runs several simulated regions, and keeps a transcript of their answers and of the changes to the job `web`. */
export class RegionsWorld {
  readonly random: Prng;
  readonly network: RegionNetwork;
  readonly regions: ReadonlyMap<string, Region>;
  /** Called after every simulated second. */
  onSecond: () => void = () => {};
  readonly time = new ManualTime();
  readonly #lines: string[] = [];
  #last = "";
  #seconds = 0;

  constructor(names: readonly string[], seed = 1) {
    this.random = new Prng(seed);
    // The regions date their log entries with this time.
    this.time.adjust(1_700_000_000_000);
    this.network = new RegionNetwork(names, this.time, this.random);
    this.regions = new Map(names.map((name, at) => [name, new Region(name, this.network, this.time, seed * 10 + at)]));
  }

  region(name: string): Region {
    const found = this.regions.get(name);
    if (!found) throw new Error(`there is no region ${name}`);
    return found;
  }

  /** Submits the job in a region. The answer appears in the transcript. */
  run(region: string, shape: JobShape): void {
    const { regions: targets, maxParallel = 1, onFailure = "", checkIndexes = new Map() } = shape;
    const wish = { operation: "register", job: jobText(shape) } as const;
    void this.#submit(region, wish, { targets, maxParallel, onFailure, checkIndexes });
  }

  stop(region: string, operation: "stop" | "purge"): void {
    const rollout = { targets: [], maxParallel: 0, onFailure: "" as const, checkIndexes: new Map() };
    void this.#submit(region, { operation, job: "" }, rollout);
  }

  async pass(seconds: number): Promise<this> {
    for (let left = seconds; left > 0; left--) {
      await this.time.pass(1000);
      this.#seconds++;
      for (const { world } of this.regions.values()) world.pass(1);
      this.onSecond();
      const text = [...this.regions].map(([name, { store }]) => `${name} ${describe(store)}`).join(" | ");
      if (text !== this.#last) this.#note(text);
      this.#last = text;
    }
    return this;
  }

  /** Returns the answers and changes since the last call. Times count from that call. */
  takeTranscript(): string {
    this.#seconds = 0;
    return `\n${this.#lines.splice(0).join("\n")}\n`;
  }

  async #submit(
    name: string,
    wanted: Pick<JobWish, "operation" | "job">,
    rollout: Omit<RolloutRequest, "wish" | "noShutdownDelay">,
  ): Promise<void> {
    const { rollouts, regionalJobs } = this.region(name).part;
    const flags = { preserveCounts: false, preserveResources: false, policyOverride: false, evalPriority: 0 };
    const credential = { kind: "unchecked", secretHash: "" } as const;
    const wish = { namespace: "default", jobId: "web", submission: null, credential, ...flags, ...wanted };
    const answer: Result<RolloutAccepted> = await rollouts.submit({ ...rollout, wish, noShutdownDelay: false }, (own) =>
      regionalJobs.vet(own, uncheckedCaller, () => {}),
    );
    this.#note(
      `${name} answers: ${answer.ok ? ["accepted", ...answer.value.warnings].join(". ") : answer.failure.message}`,
    );
  }

  #note(text: string): void {
    this.#lines.push(`${String(this.#seconds).padStart(3)} s  ${text}`);
  }
}

/** Describes the versions of the live allocations, and the deployment of the newest rollout. */
function describe({ allocations, rollouts }: Store): string {
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  const versions = [...new Set(live.map((slot) => `v${allocations.jobAt(slot).version}`))].sort().join("+");
  const deployment = rollouts.deploymentOf("default", "web");
  return `[${versions}]${deployment ? ` v${deployment.jobVersion} ${deployment.status}` : ""}`;
}
