import { nearest, ok } from "#core/base";
import { builtInDrivers } from "#core/drivers";
import type { JobDraft } from "#core/model";
import { type ConfigDecoder, configDecoder } from "#core/plugins";
import type { Store } from "#core/store";
import { encodeValue } from "#core/wire";

/** The maximum number of different schemas of one driver against which a job is checked. */
const SCHEMAS_MAX = 8;
/**
 * Nodes choose their schemas, so the work for one job is limited. A check costs the length of the schemas, once for every
 * `CONFIG_UNIT_LENGTH` characters of the block. Tasks beyond the limit are checked only by their nodes.
 */
const CHECK_COST_MAX = 512 * 1024;
const CONFIG_UNIT_LENGTH = 256;
/** The maximum number of drivers with which a misspelled one is compared. */
const CANDIDATES_MAX = 64;
const WARNINGS_MAX = 100;
const MESSAGE_LENGTH_MAX = 500;
const ACCEPTS_ALL: ConfigDecoder = () => ok(null);

/** The drivers that at least one node has detected, each with the different schemas of its `config` block. */
export type NodeDrivers = ReadonlyMap<string, ReadonlySet<string>>;

export function driversOf(store: Store): NodeDrivers {
  const found = new Map<string, Set<string>>();
  for (const { drivers } of store.nodes.values())
    for (const [name, { detected, taskSchema }] of Object.entries(drivers ?? {})) {
      if (!detected) continue;
      const schemas = found.get(name) ?? new Set();
      // An empty schema stands for those that are left out, and accepts everything.
      found.set(name, schemas.add(schemas.size < SCHEMAS_MAX || schemas.has(taskSchema) ? taskSchema : ""));
    }
  return found;
}

/** Suggests the driver that a job probably means. The command line knows only the built-in ones. */
export function driverSuggestion(name: string, drivers: NodeDrivers): string {
  const known = [...new Set([...builtInDrivers, ...drivers.keys()])].slice(0, CANDIDATES_MAX);
  // The file of a plugin, whose name labels its `plugin` block, usually ends with the name of the driver.
  const meant = nearest(name, known) ?? known.find((driver) => name.endsWith(`-${driver}`));
  return meant === undefined ? "" : `; did you mean ${JSON.stringify(meant)}?`;
}

/**
 * Returns a warning for each task whose `config` block no node would accept. Nodes may have different versions of a
 * plugin, so one schema that fits is enough.
 */
export function pluginConfigWarnings(job: JobDraft, drivers: () => NodeDrivers): string[] {
  const decoders = new Map<string, ConfigDecoder[]>();
  const warnings: string[] = [];
  let cost = 0;
  for (const [at, group] of (job.taskGroups ?? []).entries())
    for (const [index, { driver, config }] of (group.tasks ?? []).entries()) {
      if (!driver || builtInDrivers.includes(driver) || warnings.length >= WARNINGS_MAX) continue;
      cost += costOf(drivers().get(driver), config);
      if (cost > CHECK_COST_MAX) return warnings;
      if (!decoders.has(driver)) decoders.set(driver, decodersOf(driver, drivers()));
      const results = (decoders.get(driver) ?? []).map((decode) => decode(config ?? {}, true));
      const [first] = results;
      if (first === undefined || first.ok || results.some((result) => result.ok)) continue;
      const { field = "", message } = first.failure;
      const key = /^[\w-]+$/.test(field) && Object.hasOwn(config ?? {}, field) ? `.${field}` : "";
      // The names in the message come from a node, which must not add warnings or control the user's terminal.
      const line = message.slice(0, MESSAGE_LENGTH_MAX).replace(/[\p{Cc}\p{Cs}]/gu, " ");
      warnings.push(`Job.TaskGroups[${at}].Tasks[${index}].Config${key}: ${line}`);
    }
  return warnings;
}

function costOf(schemas: Iterable<string> = [], config: unknown): number {
  const units = Math.ceil(encodeValue(config ?? {}).length / CONFIG_UNIT_LENGTH);
  return [...schemas].reduce((sum, { length }) => sum + length * units, 0);
}

function decodersOf(driver: string, drivers: NodeDrivers): ConfigDecoder[] {
  return [...(drivers.get(driver) ?? [])].map((schema) => {
    const decoder = configDecoder(driver, schema, (text) => text);
    return decoder.ok ? decoder.value : ACCEPTS_ALL;
  });
}
