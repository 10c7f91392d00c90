import type { Job, Task, TaskGroup } from "#core/model";
import { type Problems, quoted, when } from "./problems.ts";

const DATACENTER_CHARACTERS_MAX = 16_384;
const CONDITIONS_MAX = 1024;
const CONDITION_CHARACTERS_MAX = 256 * 1024;
/** Spreads and `distinct_property` constraints cost the most, because each counts the allocations on all nodes. */
const COUNTED_ATTRIBUTES_MAX = 32;
const COUNTED_CHARACTERS_MAX = 4096;

type Owner = Job | TaskGroup | Task;

const COUNTED = "spreads and distinct_property constraints";
const LIMITS: readonly (readonly [most: number, what: string, sizeOf: (owner: Owner) => number])[] = [
  [CONDITIONS_MAX, "constraints and affinities", (owner) => conditionsOf(owner).length],
  [
    CONDITION_CHARACTERS_MAX,
    "characters in constraints and affinities",
    (owner) => conditionsOf(owner).join("").length,
  ],
  [COUNTED_ATTRIBUTES_MAX, COUNTED, (owner) => countedBy(owner).length],
  [COUNTED_CHARACTERS_MAX, `characters in the attributes of ${COUNTED}`, (owner) => countedBy(owner).join("").length],
];

/** Limits the rules that the scheduler applies to many nodes in a single step, during which no other job gets a turn. */
export function ruleSizeProblems(job: Job): Problems {
  const { length } = (job.datacenters ?? []).join("");
  return [
    ...when([
      length > DATACENTER_CHARACTERS_MAX,
      `Job may have at most ${DATACENTER_CHARACTERS_MAX} characters in datacenters, but has ${length}`,
    ]),
    ...LIMITS.flatMap(([most, what, sizeOf]) => {
      const inherited = sizeOf(job);
      const totalOf = (group: TaskGroup): number =>
        (group.tasks ?? []).reduce((sum, task) => sum + sizeOf(task), inherited + sizeOf(group));
      const group = job.taskGroups?.find((each) => totalOf(each) > most);
      if (!group) return [];
      return `Task group ${quoted(group.name)} may have at most ${most} ${what}, including those of its job and tasks, but has ${totalOf(group)}`;
    }),
  ];
}

function conditionsOf({ constraints, affinities }: Owner): string[] {
  return [...(constraints ?? []), ...(affinities ?? [])].map(
    ({ lTarget, operand, rTarget }) => lTarget + operand + rTarget,
  );
}

function countedBy(owner: Owner): string[] {
  const spreads = "spreads" in owner ? (owner.spreads ?? []) : [];
  const distinct = (owner.constraints ?? []).filter(({ operand }) => operand === "distinct_property");
  return [...spreads.map(({ attribute }) => attribute), ...distinct.map(({ lTarget }) => lTarget)];
}
