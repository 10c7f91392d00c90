import { err, ok, pick, type Result } from "#core/base";
import { CSIVolume, HostVolume } from "#core/model";
import { empty } from "#core/schema";
import { differingFields } from "./compare.ts";
import {
  HANDOVER_FOLDER,
  type Inventory,
  type Item,
  type ItemKind,
  itemKey,
  itemsOfKind,
  type ItemValues,
} from "./inventory.ts";
import { planJob, pluginIdsOf } from "./plan-job.ts";
import { Situation } from "./situation.ts";
import { hasWork, matchesAny, type MoveOptions, type MoveStep, selects, withheld, withNotes } from "./step.ts";

const SHOWN_FIELDS_MAX = 5;
/** An object needs only objects of earlier stages. A CSI volume can be registered only while its plugin runs. */
const stages = [
  "pool",
  "namespace",
  "policy",
  "role",
  "variable",
  "host-volume",
  "plugin",
  "csi-volume",
  "job",
] as const;

/** Groups steps by stage, in the order in which they must be applied. */
export function stagesOf(steps: readonly MoveStep[]): MoveStep[][] {
  const stageOf = ({ item }: MoveStep): (typeof stages)[number] =>
    item.kind === "job" && pluginIdsOf(item.value).length > 0 ? "plugin" : item.kind;
  return stages.map((stage) => steps.filter((step) => stageOf(step) === stage));
}

/**
 * Decides what happens to each selected object of the source. The plan depends only on what the two regions contain, so
 * a new plan continues an interrupted one. `refusals` holds the reasons for which the target has refused jobs, by key.
 */
export function planMove(
  source: Inventory,
  target: Inventory,
  options: MoveOptions,
  refusals: ReadonlyMap<string, string> = new Map(),
): Result<MoveStep[]> {
  if (isSameRegion(source, target))
    return err("invalid", "the source and the target are the same region, or one is a copy of the other", {
      hint: "-address names your Drover cluster, and -from or -to names the other one",
    });
  const situation = new Situation(source, target, options, refusals);
  const items = [...source.items.values()].filter((item) => selects(options, item.key) && !isImplicit(item));
  const steps = items.toSorted((a, b) => (a.key < b.key ? -1 : 1)).map((item) => planItem(item, situation));
  return ok(withNeedsMet(stagesOf(steps).flat(), target));
}

/** Two addresses can lead to one region. All its jobs would look as if they had moved, and would then be stopped. */
function isSameRegion(source: Inventory, target: Inventory): boolean {
  return itemsOfKind(source, "job").some(({ key, value }) => {
    const other = target.items.get(key);
    return (
      other?.kind === "job" &&
      other.value.createIndex === value.createIndex &&
      other.value.submitTimeMs === value.submitTimeMs
    );
  });
}

function isImplicit({ kind, value }: Item): boolean {
  if (kind === "pool") return value.name === "all" || value.name === "default";
  return kind === "variable" && value.path.startsWith(HANDOVER_FOLDER);
}

function planItem<K extends ItemKind>(item: Item<K>, situation: Situation): MoveStep {
  const { target, options } = situation;
  const existing = target.items.get(item.key)?.value as ItemValues[K] | undefined;
  const step: MoveStep<K> = { item, existing, action: existing ? "equal" : "create", notes: [], needs: [] };
  if (target.unreadable.has(item.key))
    return withheld(step as MoveStep, "blocked", "The token may not read it in the target.");
  const fields = existing ? differingFields<K>(item.kind, item.value, existing) : [];
  if (fields.length === 0) return rules[item.kind](step, situation);
  const more = fields.length > SHOWN_FIELDS_MAX ? ` and ${fields.length - SHOWN_FIELDS_MAX} more fields` : "";
  const notes = [`The target differs in ${fields.slice(0, SHOWN_FIELDS_MAX).join(", ")}${more}.`];
  const action = matchesAny(item.key, options.overwrite) ? "replace" : "conflict";
  return rules[item.kind]({ ...step, action, notes }, situation);
}

/** Refines the result of the comparison for each kind of object. */
const rules: { readonly [K in ItemKind]: (step: MoveStep<K>, situation: Situation) => MoveStep } = {
  pool: (step) => step,
  namespace(step) {
    const { quota, nodePoolConfiguration } = step.item.value;
    const needs = nodePoolConfiguration?.default ? [itemKey("pool", nodePoolConfiguration.default)] : [];
    const note = hasWork(step) && quota !== "" && `Create its quota ${JSON.stringify(quota)} in the target first.`;
    return withNotes({ ...step, needs }, note);
  },
  policy(step, { target }) {
    const isPublic = hasWork(step) && step.item.value.name === "anonymous";
    return withAccessControl(withNotes(step, isPublic && "It applies to every request without a token."), target);
  },
  role(step, { target }) {
    const needs = (step.item.value.policies ?? []).map(({ name }) => itemKey("policy", name));
    return withAccessControl({ ...step, needs }, target);
  },
  variable(step) {
    const { lock, items, namespace } = step.item.value;
    if (lock?.id || Object.keys(items ?? {}).length === 0)
      return withheld(step, "skip", "It is a lock. Holders in different regions do not exclude each other.");
    if (step.action !== "equal" && step.existing?.lock?.id)
      return withheld(step, "conflict", "It is locked in the target.");
    return { ...step, needs: [itemKey("namespace", namespace)] };
  },
  "host-volume": planHostVolume,
  "csi-volume": planCsiVolume,
  job: planJob,
};

function withAccessControl(step: MoveStep, { access }: Inventory): MoveStep {
  return access === "disabled" ? withheld(step, "blocked", "The target has no access control. Enable it first.") : step;
}

/** Registers the existing path instead of creating a volume, because a job must not start on an empty folder unnoticed. */
function planHostVolume(step: MoveStep<"host-volume">, situation: Situation): MoveStep {
  if (!hasWork(step)) return step;
  const volume = step.item.value;
  const node = situation.twinOf(volume);
  if (!node)
    return situation.targetHasHostVolume(volume.name)
      ? withheld(step, "skip", "The target has a volume with this name on another node. The data is not copied.")
      : withheld(step, "blocked", "The target has no node with this name. Create the volume and copy its data.");
  const kept = pick(volume, "namespace", "name", "hostPath", "capacityBytes", "requestedCapabilities");
  const value = empty(HostVolume, { ...kept, id: step.existing?.id ?? "", nodeId: node.id });
  return withNotes(
    { ...step, item: { ...step.item, value }, needs: [itemKey("namespace", volume.namespace)] },
    `The target uses the same path, ${volume.hostPath}. Deleting the volume in the source can delete the data.`,
  );
}

function planCsiVolume(step: MoveStep<"csi-volume">): MoveStep {
  if (!hasWork(step)) return step;
  const volume = step.item.value;
  if (Object.keys(volume.secrets ?? {}).length > 0 || volume.mountOptions?.mountFlags?.length)
    return withheld(
      step,
      "blocked",
      "The source hides its secrets and mount flags. Use `volume register` in the target.",
    );
  const value = empty(CSIVolume, {
    ...pick(volume, "namespace", "id", "name", "pluginId", "externalId", "parameters", "context", "mountOptions"),
    ...pick(volume, "requestedCapabilities", "requestedCapacityMin", "requestedCapacityMax"),
    // A registration treats the required topologies as those in which the storage exists.
    requestedTopologies: volume.topologies?.length ? { required: volume.topologies, preferred: null } : null,
  });
  return { ...step, item: { ...step.item, value }, needs: [itemKey("namespace", volume.namespace)] };
}

/**
 * Blocks the steps that need something that neither the target has nor an earlier step creates. An object in conflict
 * does not count, because a job would otherwise start with other secrets, or a role would grant other rights.
 */
function withNeedsMet(steps: readonly MoveStep[], target: Inventory): MoveStep[] {
  const available = new Set([...target.keys, itemKey("pool", "all"), itemKey("pool", "default")]);
  const plugins = new Set(target.csiPlugins);
  return steps.map((step) => {
    const { item } = step;
    const missing = step.needs.filter((key) => !available.has(key));
    if (item.kind === "csi-volume" && !plugins.has(item.value.pluginId))
      missing.push(`the CSI plugin ${item.value.pluginId}`);
    if (hasWork(step) && missing.length > 0)
      return withheld(
        step,
        "blocked",
        `It needs ${missing.join(", ")}, which is missing or in conflict in the target.`,
      );
    if (hasWork(step) || step.action === "skip") available.add(item.key);
    if (step.action === "conflict") available.delete(item.key);
    if (hasWork(step) && item.kind === "job" && !item.value.stop)
      for (const id of pluginIdsOf(item.value)) plugins.add(id);
    return step;
  });
}
