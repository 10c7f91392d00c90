import { ownMember } from "#core/base";
import { type Constraint, deviceAttributeText, deviceModelName, type NodeDeviceResource } from "#core/model";
import { parseQuantity } from "#core/values";
import { holds, type Search, words } from "./constraint.ts";

const IDS = "${device.ids}";
const ATTRIBUTE = "${device.attr.";
const INEQUALITIES = new Set(["!=", "not"]);
const COMPARISONS = new Set([...INEQUALITIES, "=", "==", "is", "<", "<=", ">", ">="]);

/** Whether a model has the name `wanted`, which has the form `type`, `vendor/type` or `vendor/type/model`. */
export function isNamed(model: NodeDeviceResource, wanted: string): boolean {
  return wanted === model.type || wanted === `${model.vendor}/${model.type}` || wanted === deviceModelName(model);
}

/** Whether a constraint or an affinity chooses among the instances of a model, instead of among models. */
export function isAboutIds({ lTarget, rTarget }: Constraint): boolean {
  return lTarget === IDS || rTarget === IDS;
}

/** Returns the value of a target such as `${device.model}`. A target without `${` stands for itself. */
export function resolveDeviceTarget(model: NodeDeviceResource, target: string): string | undefined {
  if (!target.startsWith("${")) return target;
  switch (target) {
    case "${device.vendor}":
      return model.vendor;
    case "${device.type}":
      return model.type;
    case "${device.model}":
      return model.name;
    case IDS:
      return (model.instances ?? []).map(({ id }) => id).join(",");
  }
  if (!target.startsWith(ATTRIBUTE)) return undefined;
  return deviceAttributeText(ownMember(model.attributes, target.slice(ATTRIBUTE.length, -1)));
}

/** Whether a model meets a condition that is not about ids. Values with units are converted before they are compared. */
export function modelMeets(model: NodeDeviceResource, condition: Constraint, search: Search): boolean {
  const { lTarget, operand, rTarget } = condition;
  const [left, right] = [resolveDeviceTarget(model, lTarget), resolveDeviceTarget(model, rTarget)];
  const [one, other] = COMPARISONS.has(operand) ? [parseQuantity(left ?? ""), parseQuantity(right ?? "")] : [];
  if (!one && !other) return holds(operand, left, right, search);
  if (!one || one.unit !== other?.unit) return INEQUALITIES.has(operand);
  return holds(operand, String(one.amount), String(other.amount), search);
}

/** Returns a function that says whether an instance meets a condition about ids. */
export function idTest({ lTarget, operand, rTarget }: Constraint, search: Search): (id: string) => boolean {
  if (operand.startsWith("set_contains")) {
    const listed = new Set(words(lTarget === IDS ? rTarget : lTarget));
    return (id) => listed.has(id);
  }
  return (id) => holds(operand, lTarget === IDS ? id : lTarget, rTarget === IDS ? id : rTarget, search);
}
