/** Rolls a progressive job out through three regions, whose leaders change at random moments. */
import { orThrow } from "#core/base";
import { isDeploymentActive, NodeResources } from "#core/model";
import { decodeJson } from "#core/wire";
import { type JobShape, RegionsWorld } from "#test/rollouts";
import { sampleNode } from "#test/models";
import type { SimOutput } from "../output.ts";
import { SimulatedCallers } from "./callers.ts";

const NAMES = ["eu", "us", "ap"];
const SECONDS_MAX = 400;

export function shapeOf(text: string, onFailure: "" | "fail_all"): JobShape {
  const Progressive = { Steps: [25, 100], Interval: 1e9, WarmUp: 0 };
  const Connect = { SidecarService: {}, SidecarTask: { Driver: "raw_exec", Config: { command: "/bin/true" } } };
  const group = {
    Name: "web",
    Count: 0,
    Networks: [{ Mode: "host" }],
    Services: [{ Name: "web", Provider: "nomad", PortLabel: "8080", Connect }],
    Tasks: [{ Name: "web", Driver: "raw_exec", Config: { command: "/bin/true", args: [text] } }],
    Update: { Progressive },
  };
  return { regions: NAMES, text, onFailure, job: { TaskGroups: [group] } };
}

function nodeWithPorts() {
  const resources = {
    Cpu: { CpuShares: 8000 },
    Memory: { MemoryMB: 8192 },
    Disk: { DiskMB: 100_000 },
    Networks: [{ Mode: "host", Device: "lo", IP: "10.0.0.1" }],
    NodeNetworks: [
      { Mode: "host", Device: "lo", Addresses: [{ Family: "ipv4", Alias: "default", Address: "10.0.0.1" }] },
    ],
    MinDynamicPort: 20_000,
    MaxDynamicPort: 32_000,
  };
  const attributes = { "kernel.name": "linux", "nomad.service_discovery": "true", "nomad.version": "1.10.0" };
  return sampleNode(3, { attributes, nodeResources: orThrow(decodeJson(NodeResources, resources)) });
}

/** Gives a region the node on which the job runs, and returns the callers of its service. */
export function openMesh(regions: RegionsWorld, name: string): SimulatedCallers {
  const { world } = regions.region(name);
  world.fate = () => ({ healthyAfter: 1 });
  world.apply({ name: "nodeRegister", payload: { node: nodeWithPorts(), evaluations: [] } });
  return new SimulatedCallers(world, regions.time);
}

class RegionsRun {
  readonly #world: RegionsWorld;
  readonly #callers: readonly SimulatedCallers[];
  /** The position of the region in which the new version is bad. With 3, it is good everywhere. */
  readonly #bad: number;
  readonly #onFailure: "" | "fail_all";

  constructor(seed: number) {
    this.#world = new RegionsWorld(NAMES, seed);
    this.#bad = seed % 4;
    this.#onFailure = this.#world.random.below(2) === 0 ? "fail_all" : "";
    this.#callers = NAMES.map((name, at) => {
      const callers = openMesh(this.#world, name);
      if (at === this.#bad) callers.behaviour = { errorRate: 0.05, slowness: 1 };
      return callers;
    });
  }

  /** Returns the rule that the run has broken, if any. */
  async run(): Promise<string | undefined> {
    const world = this.#world;
    world.run("eu", { ...shapeOf("old", this.#onFailure), maxParallel: 0 });
    const expected = this.#expected();
    for (let seconds = 0; !this.#statuses(0).every((status) => status === "successful"); seconds++) {
      if (seconds > SECONDS_MAX) return `the first version is not deployed${world.takeTranscript()}`;
      await world.pass(1);
    }
    const old = NAMES.map((name) => this.#live(name));
    world.run("eu", shapeOf("new", this.#onFailure));
    for (let seconds = 0; seconds < SECONDS_MAX; seconds++) {
      // A change of leader during the submission would only make that fail.
      if (!this.#statuses(1).includes("")) this.#disturb();
      for (const callers of this.#callers) callers.report();
      await world.pass(1);
      const broken = this.#brokenRule(old);
      if (broken) return `${broken}${world.takeTranscript()}`;
      if (this.#statuses(1).join() === expected.join()) return undefined;
    }
    return `the regions are ${this.#statuses(1).join()} instead of ${expected.join()}${world.takeTranscript()}`;
  }

  #expected(): string[] {
    if (this.#bad === NAMES.length) return NAMES.map(() => "successful");
    return NAMES.map((_, at) => (at < this.#bad && this.#onFailure === "" ? "blocked" : "failed"));
  }

  #disturb(): void {
    const at = this.#world.random.below(60);
    const name = NAMES[at];
    if (name === undefined) return;
    this.#world.region(name).changeLeader();
    this.#callers[at]?.lead();
  }

  #statuses(version: number): string[] {
    return NAMES.map((name) => this.#deployment(name, version)?.status ?? "");
  }

  #deployment(name: string, version: number) {
    return this.#world
      .region(name)
      .store.deploymentsOf("default", "web")
      .find(({ jobVersion }) => jobVersion === version);
  }

  #live(name: string): number[] {
    const { allocations } = this.#world.region(name).store;
    return allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  }

  #brokenRule(old: readonly (readonly number[])[]): string | undefined {
    const statuses = this.#statuses(1);
    const isDone = (status: string): boolean => ["blocked", "unblocking", "successful"].includes(status);
    for (const [at, name] of NAMES.entries()) {
      const { allocations } = this.#world.region(name).store;
      const hasMoved =
        this.#live(name).some((slot) => allocations.jobAt(slot).version === 1) ||
        this.#callers[at]?.canaryPercent !== 0;
      if (hasMoved && at > this.#bad) return `${name} has moved although an earlier region is bad`;
      const isEarly = !statuses.includes("failed") && !statuses.slice(0, at).every(isDone);
      if (hasMoved && isEarly) return `${name} has moved before the earlier regions were complete`;
      const hasLostOld = !old[at]?.every((slot) => allocations.isLiveAt(slot));
      if (hasLostOld && !statuses.every(isDone))
        return `${name} has stopped its old version while it could still be needed`;
      const deployment = this.#deployment(name, 1);
      if (deployment && !isDeploymentActive(deployment) && this.#callers[at]?.canaryPercent !== 0)
        return `${name} keeps a split`;
    }
    return undefined;
  }
}

/** Prints the first seed that breaks a rule, and returns whether none does. */
export async function reportRegions(output: SimOutput, seeds: number, from: number): Promise<boolean> {
  for (let seed = from; seed < from + seeds; seed++) {
    const broken = await new RegionsRun(seed).run();
    if (broken === undefined) continue;
    output.write(`seed ${seed}: ${broken}\n`);
    return false;
  }
  output.write(`${seeds} rollouts through three regions: no region moved while an earlier one was bad\n`);
  return true;
}
