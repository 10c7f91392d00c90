import { abandonedHandovers, hasWork, type Inventory, type MoveStep } from "#core/moving";
import { columns } from "#cli/render";

const actions = ["create", "replace", "start", "equal", "skip", "conflict", "blocked"] as const;
const NEVER_MOVED =
  "Tokens, auth methods, binding rules, quotas, earlier versions of jobs, the data in host volumes and the secrets of CSI volumes are never moved.";

/** Lists the steps in their order, and sums them up. An equal object appears only if there is more to say about it. */
export function planText(steps: readonly MoveStep[], source: Inventory, target: Inventory): string {
  const shown = steps.filter((step) => step.action !== "equal" || hasWork(step) || step.notes.length > 0);
  const kinds = [...new Set(steps.map(({ item }) => item.kind))];
  const counts = kinds.map((kind) => [
    kind,
    ...actions.map((action) => steps.filter((step) => step.item.kind === kind && step.action === action).length),
  ]);
  const parts = [
    shown.map(stepText).join("\n"),
    columns([["kind", ...actions], ...counts]),
    remarks(source, target).join("\n"),
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n\n`;
}

function stepText({ item, action, notes, stopsSource }: MoveStep): string {
  const stop = stopsSource === undefined ? "" : ", and stop it in the source";
  return [
    `${action.padEnd(10)}${oneLine(item.key)}${stop}`,
    ...notes.map((note) => " ".repeat(12) + oneLine(note)),
  ].join("\n");
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}

function remarks(source: Inventory, target: Inventory): string[] {
  const isRenamed = source.region !== target.region && source.region !== "" && target.region !== "";
  return [
    ...gaps("source", source),
    ...gaps("target", target),
    ...[...source.unreadable].map((key) => `The token may not read ${key} in the source, so it is not moved.`),
    ...abandonedHandovers(source, target).map(
      (key) =>
        `A handover was interrupted, and the source no longer has the job. In the target, start or submit the job that ${key} names, and delete that variable.`,
    ),
    source.access !== "disabled" &&
      target.access === "disabled" &&
      "The target has no access control, so anybody can read the variables there.",
    isRenamed &&
      `The jobs move from the region ${source.region} to ${target.region}. Change the job files that name their region.`,
    source.childCount > 0 &&
      `Jobs that periodic and parameterized jobs have launched stay in the source (${source.childCount}).`,
    NEVER_MOVED,
  ].filter((remark) => remark !== false);
}

function gaps(side: string, { access, deniedLists }: Inventory): string[] {
  if (access !== "partial") return [];
  const denied = deniedLists.length > 0 ? ` It may not list: ${deniedLists.toSorted().join(", ")}.` : "";
  return [`The token of the ${side} may see only part of it.${denied}`];
}
