import type { Constraint, RequestedDevice, Resources, TaskGroup } from "#core/model";
import { type Problems, quoted, section, when } from "./problems.ts";
import { affinityProblems, constraintProblems } from "./validate-placement.ts";

/** These limits apply to all tasks of a group together. They bound the search for instances, and an allocation's size. */
const BLOCKS_MAX = 16;
const INSTANCES_MAX = 256;
/** The scheduler may test each constraint and affinity against every instance of many nodes without a pause. */
const CONDITIONS_MAX = 64;
const CONDITION_CHARACTERS_MAX = 16_384;

const NAME = /^[^/]+(\/[^/]+(\/.+)?)?$/;
const TARGET = /^\$\{device\.(vendor|type|model|ids|attr\..+)\}$/;
const TARGETS = "${device.vendor}, ${device.type}, ${device.model}, ${device.ids} or ${device.attr.NAME}";

export function deviceFaults({ devices, numa }: Resources): Problems {
  const names = new Set((devices ?? []).map((device) => device.name));
  const unknown = (numa?.devices ?? []).find((name) => !names.has(name));
  return [
    ...(devices ?? []).flatMap((device, at) => section(`device ${at + 1} failed validation`, blockFaults(device))),
    ...when([unknown !== undefined, `numa device ${quoted(unknown ?? "")} is not requested by the task`]),
  ];
}

export function deviceLimitProblems({ tasks }: TaskGroup): Problems {
  const blocks = (tasks ?? []).flatMap(({ resources }) => resources?.devices ?? []);
  const instances = blocks.reduce((sum, { count }) => sum + count, 0);
  const conditions = blocks.flatMap(({ constraints, affinities }) => [...(constraints ?? []), ...(affinities ?? [])]);
  const characters = conditions.reduce((sum, { lTarget, rTarget }) => sum + lTarget.length + rTarget.length, 0);
  const excess = (amount: number, what: string, max: number): [boolean, string] => [
    amount > max,
    `The tasks have ${amount} ${what}, but a group may have at most ${max}; split the group`,
  ];
  return when(
    excess(blocks.length, "device blocks", BLOCKS_MAX),
    excess(instances, "devices", INSTANCES_MAX),
    excess(conditions.length, "constraints and affinities for devices", CONDITIONS_MAX),
    excess(characters, "characters in constraints and affinities for devices", CONDITION_CHARACTERS_MAX),
  );
}

function blockFaults({ name, count, constraints, affinities }: RequestedDevice): Problems {
  const isDistinct = ({ operand }: Constraint): boolean => operand.startsWith("distinct_");
  return [
    ...when(
      [!NAME.test(name), "device name must be given as one of the following: type, vendor/type, or vendor/type/name"],
      [count < 0, `count must not be negative, but is ${count}`],
    ),
    ...(constraints ?? []).flatMap((each, at) =>
      isDistinct(each)
        ? `Constraint ${at + 1} validation failed: using unsupported operand ${quoted(each.operand)}`
        : targetFaults(`Constraint ${at + 1}`, each),
    ),
    ...constraintProblems((constraints ?? []).filter((each) => !isDistinct(each))),
    ...(affinities ?? []).flatMap((each, at) => targetFaults(`Affinity ${at + 1}`, each)),
    ...affinityProblems(affinities),
  ];
}

/** Finds the targets that no device has. A condition with such a target would silently never hold. */
function targetFaults(title: string, { lTarget, operand, rTarget }: Constraint): Problems {
  // These operators are too slow to be applied to each instance.
  if (lTarget === "${device.ids}" && (operand === "version" || operand === "semver"))
    return [`${title}: ids are not versions; use set_contains or regexp`];
  return Object.entries({ attribute: lTarget, value: rTarget })
    .filter(([, target]) => target.startsWith("${") && !TARGET.test(target))
    .map(([field, target]) => `${title}: ${field} ${quoted(target)} is not a property of a device; use ${TARGETS}`);
}
