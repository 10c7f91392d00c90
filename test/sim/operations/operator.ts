import { DrainSpec, NodeDrainRequest } from "#core/model";
import { empty } from "#core/schema";
import type { Machine } from "./machine.ts";
import type { Region } from "./region.ts";
import {
  type Action,
  countMax,
  jobOf,
  NODES,
  plainSettings,
  type Release,
  releaseOf,
  type Settings,
} from "./scenario.ts";

const PLAN_DELAY_MS = 4500;

/** Carries out the steps of a scenario. A step that makes no sense at the moment does nothing. */
export class Operator {
  readonly #region: Region;
  readonly #settings: Settings;
  #builds = 0;

  constructor(region: Region, settings: Settings) {
    this.#region = region;
    this.#settings = settings;
  }

  readonly actions: Readonly<Record<Action, (choice: number) => unknown>> = {
    release: () => this.#change({ program: "works", build: this.#builds++ }),
    "release broken": (choice) => this.#change({ program: choice % 2 ? "fails" : "hangs", build: this.#builds++ }),
    "change in place": () => this.#change({ priority: this.#release.priority === 50 ? 51 : 50 }),
    scale: (choice) => this.#change({ count: choice % (1 + countMax(this.#settings.cpu)) }),
    revert: () => this.#revert(),
    "stop job": (choice) => this.#region.job && this.#region.deregister(this.#region.job, choice % 2 === 1),
    promote: () => this.#region.deployments.promote(this.#deploymentId, true, []),
    "fail deployment": () => this.#region.deployments.fail(this.#deploymentId),
    "pause or resume": () => this.#region.deployments.pause(this.#deploymentId, !this.#isPaused),
    "stop allocation": (choice) => this.#stopAllocation(choice),
    drain: (choice) => this.#drain(this.#busyMachine(choice), choice % 5 === 0 ? 20e9 : 3600e9),
    "close node": (choice) => this.#region.nodeChanges.setEligibility(this.#busyMachine(choice).node.id, "ineligible"),
    "open node": (choice) => this.#open(this.#region.machines[choice % NODES] as Machine),
    cut: (choice) => (this.#busyMachine(choice).isCut = true),
    heal: (choice) => this.#heal(choice),
    "cut briefly": (choice) => this.#cutFor(this.#busyMachine(choice), 24_000 + 500 * choice),
    "purge node": (choice) => this.#purge(this.#busyMachine(choice)),
    "crash task": (choice) => pick(this.#region.running, choice)?.crash(this.#region.clock.nowMs() + 20_000),
    "fail task": (choice) => pick(this.#region.running, choice)?.end("failed"),
    "rival job": () => this.#stopRival() ?? this.#startRival(),
    "collect garbage": () => this.#region.leader.collectGarbage(),
    "change leader": () => this.#changeLeader(),
    "delay plans": () => this.#delayPlans(),
  };

  /** Ends every fault, and makes all nodes available to the job again. */
  async restore(): Promise<void> {
    await this.#stopRival();
    for (const machine of this.#region.machines) {
      machine.isCut = false;
      if (this.#region.store.nodes.get(machine.node.id)?.schedulingEligibility !== "eligible")
        await this.#open(machine);
    }
    if (this.#isPaused) await this.actions["pause or resume"](0);
  }

  get #release(): Release {
    const { job } = this.#region;
    return job ? releaseOf(job) : { program: "works", build: 0, count: this.#settings.count, priority: 50 };
  }

  get #deploymentId(): string {
    return this.#region.deployment?.id ?? "";
  }

  get #isPaused(): boolean {
    return this.#region.deployment?.status === "paused";
  }

  #change(change: Partial<Release>): Promise<unknown> {
    return this.#region.register(jobOf(this.#settings, { ...this.#release, ...change }));
  }

  #revert(): unknown {
    const previous = this.#region.store.versionsOf("default", "web")[1];
    return previous && this.#change(releaseOf(previous));
  }

  #stopAllocation(choice: number): unknown {
    const id = pick(this.#region.running, choice)?.id ?? "";
    return this.#region.maintenance.stopAllocation(id, { noShutdownDelay: false, reschedule: false });
  }

  /** Prefers a machine that runs something, because little happens if an empty one is cut off or drained. */
  #busyMachine(choice: number): Machine {
    const { machines } = this.#region;
    const busy = machines.filter(({ running, isCut }) => running.length > 0 && !isCut);
    return pick(busy.length > 0 && choice < 90 ? busy : machines, choice) as Machine;
  }

  #cutFor(machine: Machine, durationMs: number): void {
    machine.isCut = true;
    this.#region.clock.after(durationMs, () => (machine.isCut = false));
  }

  /** Switches a machine off and removes its node. It comes back without tasks when it is healed. */
  #purge(machine: Machine): void {
    machine.isCut = true;
    for (const instance of machine.running) instance.end("lost");
    void this.#region.nodeChanges.purge(machine.node.id);
  }

  #heal(choice: number): void {
    const machine = pick(
      this.#region.machines.filter(({ isCut }) => isCut),
      choice,
    );
    if (machine) machine.isCut = false;
  }

  #drain({ node }: Machine, deadlineNs: number): Promise<unknown> {
    const drainSpec = empty(DrainSpec, { deadlineNs });
    return this.#region.nodeChanges.drain(node.id, empty(NodeDrainRequest, { drainSpec }), "");
  }

  #open({ node }: Machine): Promise<unknown> {
    return this.#region.nodeChanges.drain(node.id, empty(NodeDrainRequest, { markEligible: true }), "");
  }

  /** Starts a more important system job, which leaves room for one large instance on each node. */
  #startRival(): Promise<unknown> {
    const settings = { ...plainSettings, type: "system", cpu: 2000 } as const;
    return this.#region.register({
      ...jobOf(settings, { program: "works", build: 0, count: 1, priority: 90 }),
      id: "rival",
    });
  }

  #stopRival(): Promise<unknown> | undefined {
    const rival = this.#region.store.job("default", "rival");
    return rival && this.#region.deregister(rival, true);
  }

  #changeLeader(): void {
    this.#region.leader.lead(false);
    this.#region.lose();
    this.#region.leader.lead(true);
  }

  /** Holds plans back on their way to the log, so that other changes overtake them. */
  #delayPlans(): void {
    this.#region.plans = "held";
    this.#region.clock.after(PLAN_DELAY_MS, () => {
      this.#region.plans = "applied";
      this.#region.release();
    });
  }
}

function pick<T>(items: readonly T[], choice: number): T | undefined {
  return items[choice % items.length];
}
