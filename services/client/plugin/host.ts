import { basename, join } from "node:path";
import { err, messageWithHint, ok, type Result } from "#core/base";
import { builtInDrivers } from "#core/drivers";
import type { DeviceSource } from "#client/device";
import type { Driver, DriverContext } from "#client/driver/contract";
import { PluginDevices } from "./devices.ts";
import { PluginDriver } from "./driver.ts";
import { endPreviousProcesses } from "./leftovers.ts";
import { Plugin, programRecords } from "./plugin.ts";
import type { PluginProcess } from "./process.ts";
import { runRecords } from "./run.ts";
import type { PluginLaunch, PluginSettings } from "./settings.ts";

const PLUGINS_MAX = 64;

interface OpenPlugins {
  readonly drivers: readonly Driver[];
  readonly deviceSources: readonly DeviceSource[];
  /** The labels of the `plugin` blocks that apply to a plugin because of its own name, and not that of its file. */
  readonly namedBlocks: readonly string[];
  /** Waits until the plugins have exited, which they do when `context.closed` aborts. */
  ended(): Promise<unknown>;
}

interface Candidate {
  readonly plugin: Plugin;
  readonly started: Result<PluginProcess>;
  /** The label of the plugin's block. */
  readonly label: string;
}

/**
 * Starts the plugins with these file names. A plugin that does not work is only logged, so that the node can run its
 * other tasks. A `plugin` block that does not fit the plugin's schema is a failure, as it is for a built-in driver.
 */
export async function openPlugins(
  files: readonly string[],
  settings: PluginSettings & Pick<PluginLaunch, "processor">,
  context: DriverContext,
): Promise<Result<OpenPlugins>> {
  if (files.length > PLUGINS_MAX)
    return err("too_many", `${settings.directory} contains more than ${PLUGINS_MAX} programs`, {
      hint: "set plugin_dir to a folder that contains only plugins",
    });
  await endPreviousProcesses(context);
  const plugins = findPlugins(files, settings, context);
  const kill = (): void => plugins.forEach((plugin) => plugin.kill());
  const ended = () => Promise.all(plugins.map((plugin) => plugin.end())).then(() => process.off("exit", kill));
  process.once("exit", kill);
  const candidates = usable(await Promise.all(plugins.map((plugin) => start(plugin, files, settings))));
  const served = await Promise.all(candidates.map((candidate) => serve(candidate, context)));
  const refused = served.find((role) => !role.ok);
  if (refused) return refused;
  const roles = served.flatMap((role) => (role.ok ? [role.value] : []));
  const drivers = roles.filter((role) => role instanceof PluginDriver);
  const deviceSources = roles.filter((role) => role instanceof PluginDevices);
  const namedBlocks = candidates.flatMap(({ plugin, label }) =>
    label === basename(plugin.launch.program) ? [] : label,
  );
  return ok({ drivers, deviceSources, namedBlocks, ended });
}

/**
 * Starts a plugin. If a block has the plugin's own name instead of that of its file, the plugin is started again with
 * that block, because it would otherwise run without the operator's restrictions.
 */
async function start(plugin: Plugin, files: readonly string[], { blocks }: PluginSettings): Promise<Candidate> {
  const started = await plugin.start();
  const [file, name] = [basename(plugin.launch.program), plugin.identity?.name ?? ""];
  if (blocks.has(file) || !blocks.has(name) || files.includes(name) || builtInDrivers.includes(name))
    return { plugin, started, label: file };
  await plugin.end();
  plugin.launch = { ...plugin.launch, ...blockOf(blocks, name) };
  return { plugin, started: await plugin.start(), label: name };
}

function blockOf(blocks: PluginSettings["blocks"], label: string): Pick<PluginLaunch, "args" | "config"> {
  const { args = [], config = {} } = blocks.get(label) ?? {};
  return { args, config: config as PluginLaunch["config"] };
}

/** Returns the installed plugins, followed by those that were removed while they had tasks. */
function findPlugins(
  files: readonly string[],
  { directory, blocks, ports, processor }: PluginSettings & Pick<PluginLaunch, "processor">,
  context: DriverContext,
): Plugin[] {
  const records = programRecords(context.stateDirectory);
  const known = records.all();
  // The first file with a name gets it. A forgotten copy must not displace the file that has the operator's settings.
  const ordered = files.toSorted((left, right) => Number(blocks.has(right)) - Number(blocks.has(left)));
  const plugins = ordered.map((file) => {
    const launch = { program: join(directory, file), ...blockOf(blocks, file), ports, processor };
    return new Plugin(launch, known.get(file)?.identity, context);
  });
  for (const [file, { launch, identity }] of known) {
    if (files.includes(file)) continue;
    const hasTasks = identity?.kind === "driver" && runRecords(context.stateDirectory, identity.name).all().size > 0;
    if (hasTasks) plugins.push(new Plugin({ ...launch, program: join(directory, file) }, identity, context));
    else records.remove(file);
  }
  return plugins;
}

/** Drops the plugins that are unknown or whose names are taken. Those that have started choose their names first. */
function usable(candidates: readonly Candidate[]): Candidate[] {
  const owners = new Map(builtInDrivers.map((name) => [`driver "${name}"`, "Drover itself"]));
  const ordered = candidates.toSorted((left, right) => Number(right.started.ok) - Number(left.started.ok));
  return ordered.filter(({ plugin, started }) => {
    const { identity, launch, context } = plugin;
    const title = `${identity?.kind} "${identity?.name}"`;
    const owner = owners.get(title);
    if (identity && owner === undefined) return owners.set(title, basename(launch.program));
    const reason = started.ok ? `${owner} already provides the ${title}` : messageWithHint(started.failure);
    context.logger.log(started.ok ? "warn" : "error", `the plugin ${launch.program} is not used: ${reason}`);
    void plugin.end().then(() => programRecords(context.stateDirectory).remove(basename(launch.program)));
    return false;
  });
}

async function serve(
  { plugin, started, label }: Candidate,
  context: DriverContext,
): Promise<Result<PluginDriver | PluginDevices>> {
  const { identity } = plugin;
  const role =
    identity?.kind === "driver" ? new PluginDriver(identity.name, plugin, context) : new PluginDevices(plugin);
  const first = await plugin.serve(started, role);
  if (first.ok || first.failure.code !== "invalid") return ok(role);
  return err("invalid", `plugin "${label}" in the agent's configuration: ${first.failure.message}`);
}
