import { type Logger, noLeader, ok, type Timers } from "#core/base";
import type { CanaryPlan } from "#core/canary";
import type { ClientsPort, ProgressivePort } from "#server/http";
import { Destinations, type Helpers, ProgressiveDriver, type ProgressivePorts } from "#server/progressive";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import type { ServerPart } from "./server-part.ts";

/** Drives progressive deployments whenever this server leads, until the result is disposed of. */
export function openProgressive(
  { settings, region }: AgentOptions,
  { consensus }: ServerPart,
  clients: ClientsPort,
  { clock, timers, random, logger }: Machine,
): ProgressivePort & Disposable {
  const ports = {
    region,
    clock,
    timers,
    random,
    logger: logger.child("progressive"),
    destinations: new Destinations(settings.mesh?.endpoint),
    isConnected: (nodeId: string) => clients.isConnected(nodeId),
    openHelpers: (plan: CanaryPlan, own: Logger) => openHelpers(plan, own, timers),
  };
  let driver: ProgressiveDriver | undefined;
  const lead = (isLeading: boolean): void => {
    if (isLeading === (driver !== undefined)) return;
    driver?.stop();
    driver = undefined;
    if (!isLeading) return;
    // These writes are allowed on a full disk too, because they may take the traffic away from a bad version.
    const propose: ProgressivePorts["propose"] = async (command) =>
      driver === own ? consensus.propose(command) : noLeader;
    const own = new ProgressiveDriver({ ...ports, propose, store: consensus.store });
    driver = own;
  };
  consensus.onLeadership(({ isEstablished }) => lead(isEstablished));
  consensus.onApplied((changes) => driver?.changed(changes));
  return {
    hear: (nodeId, reports) => (driver ? ok(driver.hear(nodeId, reports)) : noLeader),
    obey: async (id, command, groups) => driver?.obey(id, command, groups) ?? noLeader,
    [Symbol.dispose]: () => lead(false),
  };
}

/** Loads the code of `mesh canary` only for a deployment that has further checks or webhooks. */
async function openHelpers(plan: CanaryPlan, logger: Logger, timers: Timers): Promise<Helpers> {
  const { SystemCheckRunner, Webhooks } = await import("#mesh/traffic");
  const { env } = process;
  const checks = new SystemCheckRunner(plan, env, timers);
  const webhooks = new Webhooks(plan.webhooks, { env, timers, remark: (text) => logger.log("warn", text) });
  return {
    startCheck: (run) => checks.start(run, {}),
    endedChecks: () => checks.ended(),
    tell: (kind, event) => webhooks.tell(kind, event),
    close() {
      checks[Symbol.dispose]();
      void webhooks.close();
    },
  };
}
