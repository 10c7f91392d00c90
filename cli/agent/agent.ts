import { type Failure, ok, type Result } from "#core/base";
import { diagnosisOf } from "#cli/diagnosis";
import type { AgentProcess } from "./agent-process.ts";
import { limitConnections } from "./connection-budget.ts";
import { checkClientOwner, devDirectory, openDataDirectory } from "./data-directory.ts";
import { reapDeadDevRuns } from "./dead-dev-runs.ts";
import { checkDevFolders, markDevFolders } from "./dev-folders.ts";
import type { AgentOptions } from "./options.ts";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { Outages } from "#client/outages";
import type { Agent } from "./running-agent.ts";
import type { Machine } from "./server-part.ts";
import { openConsul } from "./consul-part.ts";
import { TelemetryPart } from "./telemetry-part.ts";

/**
 * Starts an agent with a server, a client, or both. If one part cannot start, the parts that already run are closed
 * again.
 */
export async function startAgent(
  options: AgentOptions,
  { tls, ...own }: AgentProcess,
  stop: (reason: Failure) => void,
): Promise<Result<Agent>> {
  const { logger } = own.log;
  const checked = checkDevFolders(options);
  if (!checked.ok) return checked;
  if (options.isDev) await reapDeadDevRuns(systemTimers, logger);
  const isTemporary = options.isDev && options.dataDir === "";
  const root = isTemporary ? devDirectory() : options.dataDir;
  const owned = options.clientEnabled ? checkClientOwner(root) : ok(undefined);
  if (!owned.ok) return owned;
  const { state_dir: state, alloc_dir: alloc } = options.settings.client ?? {};
  const directory = openDataDirectory(root, { state, alloc }, { isTemporary });
  if (!directory.ok) return directory;
  const marked = markDevFolders(options, directory.value);
  if (!marked.ok) return marked;
  const outages = new Outages(systemClock, logger);
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, logger, outages };
  const opened = await TelemetryPart.open(options, ports);
  if (!opened.ok) return opened;
  const measuring = opened.value;
  const machine: Machine = {
    ...ports,
    telemetry: measuring.telemetry,
    readMetrics: measuring.page.read,
    every: (pauseMs, work) => measuring.every(pauseMs, work),
    stop,
    diagnose: diagnosisOf({ ...own, allowsDebugging: options.allowsDebugging, dataFolder: root, timers: systemTimers }),
    consul: openConsul(options, ports),
    httpTls: options.settings.tls?.http ? tls : undefined,
    rpcTls: options.settings.tls?.rpc ? tls : undefined,
  };
  machine.telemetry.metrics.addCollector(() => [...outages.gauges, ...machine.consul.gauges]);
  // An agent loads only the parts that it runs, so that it starts faster.
  const start = options.serverEnabled
    ? (await import("./server-agent.ts")).startServerAgent
    : (await import("./client-agent.ts")).startClientAgent;
  const endLimit = limitConnections(logger);
  const close = (): Promise<void> => measuring.close().finally(endLimit);
  const agent = await start(options, directory.value, machine);
  if (!agent.ok) return close().then(() => agent);
  const leave: Agent["leave"] = async (hurry, isForGood) => {
    const left = await agent.value.leave(hurry, isForGood);
    await close();
    return left;
  };
  return ok({ ...agent.value, leave });
}
