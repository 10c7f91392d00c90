import { Prng } from "#core/base";
import {
  type Condition,
  isSystem,
  type ModelGpu,
  type ModelGroup,
  type ModelJob,
  type ModelNode,
  type ModelSpread,
  type ModelTask,
  type PlacementRules,
} from "./region.ts";

type Kind = Pick<ModelJob, "type">;

/** Draws small nodes and jobs from a few values, so that jobs often compete for nodes and often barely fit. */
export class Dice extends Prng {
  oneIn(chances: number): boolean {
    return this.below(chances) === 0;
  }

  oneOf<const T>(...values: readonly T[]): T {
    return values[this.below(values.length)] as T;
  }

  node(number: number): ModelNode {
    return {
      number,
      name: `name${number}`,
      datacenter: this.oneOf("datacenter1", "datacenter1", "datacenter2", "edge"),
      pool: this.oneIn(10) ? "special" : "default",
      cpu: this.oneOf(1000, 2000, 4000),
      memory: this.oneOf(1024, 4096),
      disk: this.oneOf(1000, 10_000),
      isUp: true,
      isEligible: true,
      ...this.nodeSettings(),
    };
  }

  /** Draws the fields that can change when a node registers again. */
  nodeSettings(): Pick<ModelNode, "rack" | "hasDriver" | "reservedPort" | "gpus"> {
    return {
      rack: this.oneOf("rack1", "rack1", "rack2", "rack3", undefined),
      hasDriver: !this.oneIn(10),
      reservedPort: this.oneIn(6) ? this.oneOf(80, 20_001) : undefined,
      gpus: [...this.#gpus("small"), ...this.#gpus("large")],
    };
  }

  #gpus(model: ModelGpu["model"]): ModelGpu[] {
    const length = this.oneOf(0, 1, 2, 3);
    return Array.from({ length }, (_, at) => ({ model, id: `${at}`, isHealthy: !this.oneIn(6) }));
  }

  job(id: string): ModelJob {
    const kind = { type: this.oneOf("service", "service", "service", "batch", "batch", "system", "sysbatch") };
    const groups = (this.oneIn(3) ? ["a", "b"] : ["a"]).map((name) => this.#group(name, kind));
    return { id, type: kind.type, groups, isStopped: false, ...this.#jobSettings(kind) };
  }

  nextVersion(job: ModelJob): ModelJob {
    if (job.isStopped || this.oneIn(12)) return { ...job, isStopped: !job.isStopped };
    if (this.oneIn(4)) return { ...job, ...this.#jobSettings(job) };
    if (!this.oneIn(8)) return { ...job, groups: job.groups.map((group) => this.#changed(group, job)) };
    return { ...job, groups: job.groups.length > 1 ? job.groups.slice(0, 1) : [...job.groups, this.#group("b", job)] };
  }

  #changed(group: ModelGroup, kind: Kind): ModelGroup {
    const { count, task, rules } = this.#group(group.name, kind);
    return { ...group, ...this.oneOf<Partial<ModelGroup>>({ count }, { task }, { rules }, { count, task }) };
  }

  #jobSettings(kind: Kind): Pick<ModelJob, "priority" | "datacenters" | "pool" | "rules"> {
    return {
      priority: this.oneOf(20, 41, 50, 60, 90),
      datacenters: this.oneIn(3) ? this.oneOf<string[]>(["data*"], ["datacenter1"], ["datacenter2", "edge"]) : ["*"],
      pool: this.oneIn(6) ? this.oneOf("all", "all", "special") : "default",
      rules: this.#rules(kind),
    };
  }

  #group(name: string, kind: Kind): ModelGroup {
    const count = isSystem(kind) ? 1 : this.oneOf(0, 1, 2, 2, 3, 3, 4, 7);
    return {
      name,
      count,
      task: this.#task(),
      rules: this.#rules(kind),
      reschedules: !isSystem(kind) && !this.oneIn(3),
    };
  }

  #task(): ModelTask {
    const cores = this.oneIn(8) ? this.oneOf(1, 2) : 0;
    const gpus = this.oneIn(4) ? this.oneOf(1, 1, 2) : 0;
    return {
      cores,
      cpu: cores > 0 ? 0 : this.oneOf(100, 500, 1000),
      memory: this.oneOf(64, 256, 1024),
      disk: this.oneOf(10, 10, 500),
      staticPort: this.oneIn(6) ? this.oneOf(80, 20_001) : undefined,
      dynamicPorts: this.oneIn(5) ? this.oneOf(1, 2) : 0,
      gpus,
      gpuMemoryGib: gpus > 0 ? this.oneOf(4, 16) : 0,
    };
  }

  #rules(kind: Kind): PlacementRules {
    const wants = (chances: number): boolean => !isSystem(kind) && this.oneIn(chances);
    return {
      constraints: this.oneIn(5) ? [this.#condition()] : [],
      affinities: wants(5) ? [{ ...this.#condition(), weight: this.oneOf(-100, -30, 50, 100) }] : [],
      spreads: wants(3) ? [this.#spread()] : [],
      distinctHosts: wants(8),
      distinctProperty: wants(10) ? { property: this.oneOf("datacenter", "rack"), limit: this.oneOf(1, 2) } : undefined,
    };
  }

  #condition(): Condition {
    const property = this.oneOf("datacenter", "rack", "name");
    return { property, operand: this.oneOf("=", "!=", "!="), value: `${property}${this.oneOf(1, 2)}` };
  }

  #spread(): ModelSpread {
    const property = this.oneOf("datacenter", "rack", "name");
    const percents = this.oneIn(2) ? [] : this.oneOf<number[]>([100], [50, 50], [70, 20], [0, 60]);
    const targets = percents.map((percent, at) => ({ value: `${property}${at + 1}`, percent }));
    return { property, weight: this.oneOf(50, 100), targets };
  }
}
