import { type Clock, type Logger, noLeader, ok, type Timers } from "#core/base";
import type { CallerReport } from "#core/model";
import { trafficSplitsOf } from "#core/native-mesh";
import { Destinations, ProgressiveDriver, type ProgressivePorts } from "#server/progressive";
import type { RolloutWorld } from "#test/models";
import { meshJob } from "./jobs.ts";
import { type Behaviour, drawReport } from "./traffic.ts";

const WARM_MS = 3_600_000;
const good: Behaviour = { errorRate: 0, slowness: 1 };
const logger: Logger = {
  log(level, message, fields) {
    if (level === "error") throw new Error(`${message}: ${JSON.stringify(fields)}`);
  },
  child: () => logger,
};

/** Adds the real driver of progressive deployments to a simulated region, and a job whose proxy calls every service. */
export class SimulatedCallers {
  driver!: ProgressiveDriver;
  behaviour = good;
  perSecond = 2000;
  /** Changes the reports of the proxy. If it returns undefined, the report is not sent. */
  tamper: (report: CallerReport) => CallerReport | undefined = (report) => report;
  readonly #world: RolloutWorld;
  readonly #time: Clock & Timers;

  constructor(world: RolloutWorld, time: Clock & Timers) {
    this.#world = world;
    this.#time = time;
    world.register(meshJob("front", "", 1, null));
    this.lead();
  }

  /** Begins a new term with a driver that knows only the state. Call it after the world's listener has been replaced. */
  lead(): void {
    const [world, time] = [this.#world, this.#time];
    (this.driver as ProgressiveDriver | undefined)?.stop();
    const propose: ProgressivePorts["propose"] = async (command) => {
      await Promise.resolve();
      if (this.driver !== driver) return noLeader;
      const { outcome, changes } = world.apply(command);
      return outcome.ok ? ok({ index: changes.index }) : outcome;
    };
    const machine = { clock: time, timers: time, random: world.random, logger, region: "", isConnected: () => true };
    const openHelpers = () => Promise.reject(new Error("the simulated jobs have no checks or webhooks"));
    const driver = new ProgressiveDriver({
      ...machine,
      store: world.store,
      propose,
      openHelpers,
      destinations: new Destinations(),
    });
    this.driver = driver;
    const listener = world.onApplied;
    world.onApplied = (changes) => {
      listener(changes);
      driver.changed(changes);
    };
  }

  /** The share of the traffic that callers send to canaries. */
  get canaryPercent(): number {
    const { store } = this.#world;
    return [...store.activeDeployments].flatMap((id) => trafficSplitsOf(store, id))[0]?.canaryPercent ?? 0;
  }

  /** Reports the requests of one second. */
  report(): void {
    const { store, random } = this.#world;
    const { allocations, nodes } = store;
    const [front = 0] = allocations.ofJob("default", "front");
    const caller = { allocId: allocations.idAt(front), service: "front" };
    for (const deploymentId of store.activeDeployments)
      for (const { service, canaryPercent, canary, baseline } of trafficSplitsOf(store, deploymentId)) {
        const agesMs = { canary: canary.allocIds.map(() => WARM_MS), baseline: baseline.allocIds.map(() => WARM_MS) };
        const traffic = {
          requests: this.perSecond,
          canaryPercent,
          agesMs,
          versions: { canary: this.behaviour, baseline: good },
        };
        const live = allocations.ofJob("default", service).filter((slot) => allocations.isLiveAt(slot));
        const healthyOthers = live.filter((slot) => !canary.allocIds.includes(allocations.idAt(slot))).length;
        const report = this.tamper({
          ...caller,
          deploymentId,
          calledService: service,
          ...drawReport(random, traffic),
          healthyOthers,
        });
        if (report) this.driver.hear(nodes.idAt(allocations.columns.node.get(front)), [report]);
      }
  }
}
