import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, type Logger, nearest, ok, type Result } from "#core/base";
import { builtInDrivers } from "#core/drivers";
import type { DeviceSource } from "#client/device";
import type { Driver, DriverContext, KillRuleOf } from "#client/driver/contract";
import { measureProcessor } from "#client/fingerprint";
import type { PluginSettings } from "#client/plugin";
import type { SupervisorLink } from "#client/supervisor";
import type { ClientConfig } from "./config.ts";

const EXECUTABLE = 0o111;
const STATE_FOLDER = "plugins";

interface NodePlugins {
  readonly drivers: readonly Driver[];
  readonly deviceSources: readonly DeviceSource[];
  ended(): Promise<unknown>;
}

const none: NodePlugins = { drivers: [], deviceSources: [], ended: () => Promise.resolve() };

/** Starts the plugins of the node. Their module is loaded only if the node has or had any. */
export async function startPlugins(
  { externalPlugins: settings, stateDirectory: clientState, fingerprint }: ClientConfig,
  context: Omit<DriverContext, "stateDirectory">,
): Promise<Result<NodePlugins>> {
  if (settings === undefined) return ok(none);
  const stateDirectory = join(clientState, STATE_FOLDER);
  const files = programsIn(settings.directory);
  if (!files.ok) return files;
  if (files.value.length === 0 && !existsSync(stateDirectory)) {
    warnOfUnusedBlocks(settings, [], context.logger);
    return ok(none);
  }
  const { cores, mhz, totalMhz } = measureProcessor();
  const processor = { cores, mhz, totalMhz: fingerprint.cpuTotalComputeMhz || totalMhz };
  const { openPlugins } = await import("#client/plugin");
  const opened = await openPlugins(files.value, { ...settings, processor }, { ...context, stateDirectory });
  if (opened.ok) warnOfUnusedBlocks(settings, [...files.value, ...opened.value.namedBlocks], context.logger);
  return opened;
}

/** Ends the tasks of plugin drivers while no agent runs, and returns their number. */
export async function stopPluginTasks(
  { stateDirectory: clientState, timers, logger }: Pick<DriverContext, "stateDirectory" | "timers" | "logger">,
  supervisor: SupervisorLink,
  ruleOf: KillRuleOf,
): Promise<Result<number>> {
  const stateDirectory = join(clientState, STATE_FOLDER);
  try {
    if (!existsSync(stateDirectory)) return ok(0);
    const { endPluginTasks } = await import("#client/plugin");
    const ended = await endPluginTasks({ stateDirectory, supervisor, hostEnv: process.env, timers, logger }, ruleOf);
    return ended;
  } finally {
    supervisor.close();
  }
}

function programsIn(directory: string): Result<string[]> {
  const isProgram = (name: string): boolean => {
    const file = statSync(join(directory, name), { throwIfNoEntry: false });
    return file?.isFile() === true && (file.mode & EXECUTABLE) !== 0;
  };
  try {
    return ok(existsSync(directory) ? readdirSync(directory).sort().filter(isProgram) : []);
  } catch (thrown) {
    return err("io", `cannot read the plugins in ${directory}: ${failureOf(thrown).message}`, {
      hint: "set plugin_dir to a folder that the agent may read",
    });
  }
}

function warnOfUnusedBlocks({ directory, blocks }: PluginSettings, files: readonly string[], logger: Logger): void {
  for (const label of blocks.keys()) {
    if (files.includes(label) || builtInDrivers.includes(label.replace(/^nomad-driver-/, ""))) continue;
    logger.log("warn", `plugin "${label}" has no effect, because ${directory} has no executable file of that name`, {
      hint: hintFor(label, directory, files),
    });
  }
}

function hintFor(label: string, directory: string, files: readonly string[]): string {
  const path = join(directory, label);
  // A downloaded file is not executable.
  if (existsSync(path) && statSync(path).isFile()) return `run \`chmod +x ${path}\``;
  const meant = files.find((file) => file.endsWith(`-${label}`)) ?? nearest(label, [...files, ...builtInDrivers]);
  return meant === undefined ? "install the plugin there, or set plugin_dir" : `did you mean "${meant}"?`;
}
