import { err, ok, type Result } from "#core/base";
import { SchedulerConfiguration, SchedulerConfigurationResponse } from "#core/model";
import { bool, int, struct } from "#core/schema";
import { decodeJson, encodeJson, parseJson } from "#core/wire";
import { type Command, type Context, fail, failUsage, type Flags } from "#cli/shell";

const boolFlag = (name: string, help: string): Command["flags"][number] => ({
  name,
  type: "text",
  value: "bool",
  help,
});

export const command: Command = {
  path: ["operator", "scheduler", "set-config"],
  summary: "Modify the current scheduler configuration",
  usage: "[options]",
  help: "Changes the scheduler settings of the whole region. Settings that you omit keep their values.",
  usesApi: true,
  flags: [
    {
      name: "check-index",
      type: "int",
      value: "index",
      help: "Changes the settings only if they have this modify index.",
    },
    {
      name: "scheduler-algorithm",
      type: "text",
      value: "name",
      help: "Either binpack, which fills nodes one after the other, or spread.",
    },
    boolFlag("memory-oversubscription", "Lets the tasks of new allocations use memory up to their memory_max."),
    boolFlag(
      "reject-job-registration",
      "Refuses jobs of callers who may not manage the region. Without access control, everyone may.",
    ),
    boolFlag("pause-eval-broker", "Stops the schedulers. New evaluations wait until they continue."),
    boolFlag("preempt-system-scheduler", "Lets system jobs take the place of less important ones."),
    boolFlag("preempt-service-scheduler", "Lets service jobs take the place of less important ones."),
    boolFlag("preempt-batch-scheduler", "Lets batch jobs take the place of less important ones."),
    boolFlag("preempt-sysbatch-scheduler", "Lets sysbatch jobs take the place of less important ones."),
    {
      name: "node-limit-for-feasibility-checks",
      type: "int",
      value: "count",
      help: "The value is stored but has no effect, because Drover always compares all nodes.",
    },
  ],
  run,
};

const Updated = struct("SchedulerSetConfigurationResponse", { updated: bool(1), index: int(2) });

async function run(context: Context): Promise<number> {
  const { api, args, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const checkIndex = flags.int("check-index");
  const found = await api.read("operator.scheduler.read", SchedulerConfigurationResponse, {});
  if (!found.ok) return fail(context, "Error querying scheduler configuration: ", found.failure);
  const current = found.value.schedulerConfig;
  const wanted = changed(current, flags);
  if (!wanted.ok) return fail(context, "", wanted.failure);
  // The write is always a check-and-set, because it would otherwise overwrite concurrent changes.
  const cas = checkIndex ?? current.modifyIndex;
  const body = encodeJson(SchedulerConfiguration, wanted.value);
  const answer = await api.call("operator.scheduler.write", { query: { cas }, body });
  if (!answer.ok) return fail(context, "Error setting scheduler configuration: ", answer.failure);
  const parsed = parseJson(answer.value.body);
  const written = parsed.ok ? decodeJson(Updated, parsed.value) : parsed;
  if (!written.ok) return fail(context, "Error setting scheduler configuration: ", written.failure);
  if (!written.value.updated) return fail(context, "", outdated(checkIndex, current.modifyIndex));
  io.out("Scheduler configuration updated!\n");
  return 0;
}

function outdated(checkIndex: number | undefined, modifyIndex: number): ReturnType<typeof err>["failure"] {
  const message =
    checkIndex === undefined
      ? "Error setting scheduler configuration: somebody else changed the scheduler configuration at the same time"
      : `Error performing check index set: check-index ${checkIndex} does not match current state value ${modifyIndex}`;
  const hint = "look at the present settings with operator scheduler get-config, and try again";
  return err("conflict", message, { hint }).failure;
}

/** Returns the settings with the changes that the options ask for. */
function changed(current: SchedulerConfiguration, flags: Flags): Result<SchedulerConfiguration> {
  const wrong = command.flags.find(({ name, value }) => value === "bool" && flags.has(name) && !readBool(flags, name));
  if (wrong) {
    const { name } = wrong;
    const message = `invalid boolean value ${JSON.stringify(flags.text(name))} for -${name}: use true or false`;
    return err("invalid", message, { field: `-${name}` });
  }
  const choose = (name: string, before: boolean): boolean => readBool(flags, name)?.isOn ?? before;
  const preemption = current.preemptionConfig;
  return ok({
    ...current,
    schedulerAlgorithm: flags.text("scheduler-algorithm") ?? current.schedulerAlgorithm,
    memoryOversubscriptionEnabled: choose("memory-oversubscription", current.memoryOversubscriptionEnabled),
    rejectJobRegistration: choose("reject-job-registration", current.rejectJobRegistration),
    pauseEvalBroker: choose("pause-eval-broker", current.pauseEvalBroker),
    nodeLimitForFeasibilityChecks:
      flags.int("node-limit-for-feasibility-checks") ?? current.nodeLimitForFeasibilityChecks,
    preemptionConfig: {
      systemSchedulerEnabled: choose("preempt-system-scheduler", preemption.systemSchedulerEnabled),
      serviceSchedulerEnabled: choose("preempt-service-scheduler", preemption.serviceSchedulerEnabled),
      batchSchedulerEnabled: choose("preempt-batch-scheduler", preemption.batchSchedulerEnabled),
      sysBatchSchedulerEnabled: choose("preempt-sysbatch-scheduler", preemption.sysBatchSchedulerEnabled),
    },
  });
}

/**
 * Parses the value of a boolean option. These options are declared as text, so that both `-name=true` and `-name true`
 * work. Returns undefined if the value is missing or invalid.
 */
function readBool(flags: Flags, name: string): { readonly isOn: boolean } | undefined {
  const text = (flags.text(name) ?? "").toLowerCase();
  if (text === "true" || text === "1" || text === "t") return { isOn: true };
  return text === "false" || text === "0" || text === "f" ? { isOn: false } : undefined;
}
