import type { Job, JobDiff, PlanAnnotations, Task, TaskDiff, TaskGroup, TaskGroupDiff } from "#core/model";
import { annotateGroup } from "./annotate.ts";
import { fieldDiffs, orNull } from "./field-diff.ts";
import { flatten } from "./flatten.ts";
import { isEqual, partDiffs, typeOfChange, type View } from "./object-diff.ts";
import { groupView, jobView, taskView } from "./views.ts";

type Value = Readonly<Record<string, unknown>> | null;

/**
 * Compares two versions of a job. `old` is null for a new job, and `current` is null for a job that is stopped. If the
 * scheduler's `annotations` are given, groups and tasks are marked with the effect of their changes, such as `forces
 * create`.
 */
export function jobDiff(old: Job | null, current: Job | null, annotations: PlanAnnotations | null): JobDiff {
  const { fields, objects } = changes(jobView, old, current);
  const groups = groupDiffs(old?.taskGroups ?? [], current?.taskGroups ?? []);
  const isSame = fields === null && objects === null && groups.every((group) => group.type === "None");
  const type = old === null ? "Added" : current === null ? "Deleted" : isSame ? "None" : "Edited";
  const updates = new Map(Object.entries(annotations?.desiredTgUpdates ?? {}));
  const annotated = groups.map((group) => annotateGroup(group, updates.get(group.name)));
  return { type, id: (current ?? old)?.id ?? "", fields, objects, taskGroups: orNull(annotated) };
}

/** Returns only what changed, without the unchanged fields around it. */
function changes(view: View, old: unknown, current: unknown): Pick<JobDiff, "fields" | "objects"> {
  const fields = fieldDiffs(flatten(view.noun, old, view), flatten(view.noun, current, view), false);
  const objects = partDiffs(view.parts, old as Value, current as Value, false);
  return { fields: orNull(fields), objects: orNull(objects) };
}

/** Pairs items that have the same name, and sorts the pairs by name. */
function pairs<T extends { readonly name: string }>(old: readonly T[], current: readonly T[]): [T | null, T | null][] {
  const byName = (items: readonly T[]): Map<string, T> => new Map(items.map((item) => [item.name, item]));
  const [before, after] = [byName(old), byName(current)];
  const names = [...new Set([...before.keys(), ...after.keys()])].sort();
  return names.map((name) => [before.get(name) ?? null, after.get(name) ?? null]);
}

function groupDiffs(old: readonly TaskGroup[], current: readonly TaskGroup[]): TaskGroupDiff[] {
  return pairs(old, current).map(([before, after]) => {
    const type = typeOfChange(comparable(before), comparable(after));
    return {
      type,
      name: (after ?? before)?.name ?? "",
      ...changes(groupView, before, after),
      tasks: orNull(taskDiffs(before?.tasks ?? [], after?.tasks ?? [])),
      updates: null,
    };
  });
}

/** Leaves out the fields of a scaling policy that the server sets itself. */
function comparable(group: TaskGroup | null): TaskGroup | null {
  if (group === null || group.scaling === null) return group;
  return { ...group, scaling: { ...group.scaling, id: "", createIndex: 0, modifyIndex: 0 } };
}

function taskDiffs(old: readonly Task[], current: readonly Task[]): TaskDiff[] {
  return pairs(old, current).map(([before, after]) => ({
    type: isEqual(before, after) ? "None" : typeOfChange(before, after),
    name: (after ?? before)?.name ?? "",
    ...changes(taskView, before, after),
    annotations: null,
  }));
}
