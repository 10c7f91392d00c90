import { assert, product } from "#core/base";
import { Job, type JobDraft, Task, TaskGroup } from "#core/model";
import type { FieldType, Struct } from "#core/schema";
import { wireName } from "#core/wire";
import { builtInDrivers } from "#core/drivers";
import { type Row, rows } from "./rows.ts";

/** A feature that a job asks for and that this version lacks. */
export interface Missing {
  /** Names the feature as a job file spells it, such as `template`, `service.connect` or `driver`. */
  readonly block: string;
  /** The name followed by its label or value, as in `volume "data"` or `driver = "docker"`. */
  readonly title: string;
  readonly effect: Row["effect"];
  /** Names the group and the task that contain the feature. Both are undefined for a feature of the job itself. */
  readonly group: string | undefined;
  readonly task: string | undefined;
  /** Gives the path in the API, such as `Job.TaskGroups[0].Tasks[1].Templates[0]`. */
  readonly field: string;
  /** Names the driver that is missing, if the feature is a driver. */
  readonly driver?: string;
  readonly explanation?: string | undefined;
}

interface Owner {
  readonly in: Row["in"];
  readonly struct: Struct;
  readonly value: object;
  readonly field: string;
  readonly group?: string | undefined;
  readonly task?: string | undefined;
}

/**
 * Lists the features that a job asks for and that this version lacks. A block that occurs several times in the same
 * group or task is listed once. For a driver that is not built in, `hasDriver` tells whether some node has it.
 */
export function missingFeatures(job: Job | JobDraft, hasDriver: (name: string) => boolean): Missing[] {
  return ownersIn(job).flatMap((owner) => [
    ...(owner.in === "task" ? missingDriver(owner, hasDriver) : []),
    ...missingBlocks(owner),
  ]);
}

function ownersIn(job: Job | JobDraft): Owner[] {
  const owners: Owner[] = [{ in: "job", struct: Job, value: job, field: "Job" }];
  for (const [at, group] of (job.taskGroups ?? []).entries()) {
    const field = `Job.TaskGroups[${at}]`;
    const groupName = group.name ?? "";
    owners.push({ in: "group", struct: TaskGroup, value: group, field, group: groupName });
    for (const [index, task] of (group.tasks ?? []).entries()) {
      const place = { field: `${field}.Tasks[${index}]`, group: groupName, task: task.name };
      owners.push({ in: "task", struct: Task, value: task, ...place });
    }
  }
  return owners;
}

function missingDriver(owner: Owner, hasDriver: (name: string) => boolean): Missing[] {
  const { driver } = owner.value as Task;
  if (driver === "" || builtInDrivers.includes(driver) || hasDriver(driver)) return [];
  const title = `driver = ${JSON.stringify(driver)}`;
  return [{ ...placeOf(owner), block: "driver", title, effect: "fails", field: `${owner.field}.Driver`, driver }];
}

function missingBlocks(owner: Owner): Missing[] {
  const found = new Map<string, Missing>();
  for (const row of rows) {
    if (row.in !== owner.in || found.has(row.block)) continue;
    if (row.driver !== undefined && row.driver !== (owner.value as Task).driver) continue;
    const wanted = firstWanted(owner.struct, owner.value, row.path.split("."), row);
    if (wanted === undefined) continue;
    const { block, effect, explanation } = row;
    const title = `${block}${wanted.title}`;
    found.set(block, { ...placeOf(owner), block, title, effect, field: owner.field + wanted.field, explanation });
  }
  return [...found.values()];
}

function placeOf({ group, task }: Owner): Pick<Missing, "group" | "task"> {
  return { group, task };
}

interface Wanted {
  readonly field: string;
  readonly title: string;
}

/** Follows a path of field names through all lists and maps, and returns the first value that needs the feature. */
function firstWanted(struct: Struct, owner: object, path: readonly string[], row: Row): Wanted | undefined {
  const [name = "", ...rest] = path;
  const declared = struct.field(name);
  assert(declared !== undefined, () => `${struct.name} has no field ${name}`);
  const value = (owner as Readonly<Record<string, unknown>>)[name];
  for (const { item, key } of itemsOf(value, declared.type)) {
    const place = `.${wireName(struct, name, declared)}${key === undefined ? "" : `[${JSON.stringify(key)}]`}`;
    if (rest.length > 0) {
      const inner = firstWanted(structOf(declared.type), item as object, rest, row);
      if (inner !== undefined) return { ...inner, field: place + inner.field };
    } else if (isWanted(item, row)) return { field: place, title: titleOf(item, key) };
  }
  return undefined;
}

function itemsOf(value: unknown, type: FieldType): { readonly item: unknown; readonly key?: string | number }[] {
  if (value === null || value === undefined) return [];
  if (type.kind === "list") return (value as readonly unknown[]).map((item, key) => ({ item, key }));
  if (type.kind === "map") return Object.entries(value).map(([key, item]) => ({ item, key }));
  return [{ item: value }];
}

function structOf(type: FieldType): Struct {
  const inner = type.kind === "list" || type.kind === "map" ? type.of : type;
  assert(inner.kind === "ref", "a path leads through nouns");
  return inner.struct();
}

function isWanted(value: unknown, { isWanted: decides }: Row): boolean {
  if (decides !== undefined) return decides(value as never);
  return value !== "" && value !== 0 && value !== false;
}

/** Returns the label of a map's item, or the value of an argument that is a string. */
function titleOf(item: unknown, key: string | number | undefined): string {
  if (typeof key === "string") return ` ${JSON.stringify(key)}`;
  return typeof item === "string" && key === undefined ? ` = ${JSON.stringify(item)}` : "";
}

/** Describes a missing feature and its place, as in `template (job "web", group "front", task "serve")`. */
export function describeMissing({ title, group, task }: Missing, jobId: string): string {
  const places = [`job ${JSON.stringify(jobId)}`];
  if (group !== undefined) places.push(`group ${JSON.stringify(group)}`);
  if (task !== undefined) places.push(`task ${JSON.stringify(task)}`);
  return `${title} (${places.join(", ")})`;
}

/** Explains the consequence, as in `… does not support "template" yet, and task "main" cannot run without it`. */
export function explainMissing({ block, group, task, driver, explanation }: Missing): string {
  const version = `${product.displayName} ${product.version}`;
  if (driver !== undefined)
    return `${version} has no driver ${JSON.stringify(driver)}, and no node is known to have it`;
  if (explanation !== undefined) return `${version} ${explanation}`;
  const user =
    task !== undefined
      ? `task ${JSON.stringify(task)}`
      : group !== undefined
        ? `group ${JSON.stringify(group)}`
        : "the job";
  return `${version} does not support ${JSON.stringify(block)} yet, and ${user} cannot run without it`;
}
