/** Declares the blocks that decide where and how allocations run: constraints, affinities, spreads and policies. */
import {
  Affinity,
  Constraint,
  DisconnectStrategy,
  EphemeralDisk,
  MigrateStrategy,
  ReschedulePolicy,
  RestartPolicy,
  ScalingPolicy,
  Spread,
  SpreadTarget,
  UpdateStrategy,
} from "#core/model";
import { block, type Draft, type Extras, free, list } from "./block.ts";
import { progressive } from "./progressive.ts";

const shorthandTexts = ["version", "semver", "regexp", "set_contains"] as const;

/**
 * Reads shorthands: `version = "> 1"` means `operator = "version"` and `value = "> 1"`. If a block uses several, the
 * one that comes last in `names` wins.
 */
function withShorthand(draft: Draft, extras: Extras, names: readonly string[]): Draft {
  const result = { ...draft };
  for (const name of names) {
    const value = extras[name];
    if (typeof value !== "string" || value === "") continue;
    result["operand"] = name;
    result["rTarget"] = value;
  }
  return result;
}

function finishConstraint(draft: Draft, extras: Extras): Draft {
  const result = withShorthand(draft, extras, shorthandTexts);
  if (typeof extras["distinct_hosts"] === "boolean") {
    result["operand"] = "distinct_hosts";
    result["rTarget"] = String(extras["distinct_hosts"]);
  }
  const property = extras["distinct_property"];
  if (typeof property === "string" && property !== "") {
    result["operand"] = "distinct_property";
    result["lTarget"] = property;
  }
  return result["operand"] === "" ? { ...result, operand: "=" } : result;
}

function finishAffinity(draft: Draft, extras: Extras): Draft {
  const result = withShorthand(draft, extras, [...shorthandTexts, "set_contains_all", "set_contains_any"]);
  return result["operand"] === "" ? { ...result, operand: "=" } : result;
}

const text = "text" as const;

/** The `constraint` block. As in Nomad's parser, the last four shorthands are accepted but have no effect. */
export const constraint = block(Constraint, "attribute=lTarget operator=operand value=rTarget", {
  extras: {
    version: text,
    semver: text,
    regexp: text,
    set_contains: text,
    distinct_hosts: "bool",
    distinct_property: text,
    set_contains_all: text,
    set_contains_any: text,
    is_set: text,
    is_not_set: text,
  },
  finish: finishConstraint,
});

export const affinity = block(Affinity, "attribute=lTarget operator=operand value=rTarget weight", {
  extras: {
    version: text,
    semver: text,
    regexp: text,
    set_contains: text,
    set_contains_all: text,
    set_contains_any: text,
  },
  ranges: { weight: [-128, 127] },
  truncated: ["weight"],
  finish: finishAffinity,
});

const target = block(SpreadTarget, "percent", { label: "value", ranges: { percent: [0, 255] } });

export const spread = block(Spread, "attribute weight", {
  blocks: { target: list("spreadTarget", target) },
  ranges: { weight: [-128, 127] },
});

export const restart = block(RestartPolicy, "attempts interval delay mode render_templates");
export const reschedule = block(ReschedulePolicy, "attempts interval delay delay_function max_delay unlimited");
export const migrate = block(MigrateStrategy, "max_parallel health_check min_healthy_time healthy_deadline");
export const disconnect = block(DisconnectStrategy, "lost_after stop_on_client_after replace reconcile");
export const ephemeralDisk = block(EphemeralDisk, "sticky migrate size=sizeMb");

export const update = block(
  UpdateStrategy,
  `stagger max_parallel health_check min_healthy_time healthy_deadline progress_deadline canary auto_revert auto_promote`,
  { blocks: { progressive } },
);

const scalingAttributes = "enabled min max type";

export const groupScaling = block(ScalingPolicy, scalingAttributes, {
  blocks: { policy: free("policy") },
  required: ["max"],
  finish: (draft, _extras, report) => {
    if (draft["type"] !== "" && draft["type"] !== "horizontal")
      report(
        "Invalid group scaling type",
        `The scaling of a group must have the type "horizontal", not "${String(draft["type"])}".`,
        "type",
      );
    return { ...draft, type: "horizontal" };
  },
});

const verticalTypes: ReadonlyMap<string, string> = new Map(
  Object.entries({ cpu: "vertical_cpu", mem: "vertical_mem" }),
);

/** The `scaling` block of a task. Its label names the resource to scale. */
export const taskScaling = block(ScalingPolicy, scalingAttributes, {
  label: { name: "name", field: undefined },
  blocks: { policy: free("policy") },
  finish: (draft, _extras, report, label) => {
    const type = verticalTypes.get(label.toLowerCase());
    if (type === undefined) report("Invalid scaling policy name", `A task can scale "cpu" or "mem", not "${label}".`);
    else if (draft["type"] !== "" && draft["type"] !== type)
      report(
        "Invalid scaling policy type",
        `The type of scaling "${label}" is "${type}", not "${String(draft["type"])}".`,
        "type",
      );
    return { ...draft, type: type ?? "" };
  },
});
