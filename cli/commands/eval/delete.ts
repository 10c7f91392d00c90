import { err, ok, type Result } from "#core/base";
import { bool, int, ref, struct } from "#core/schema";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail } from "#cli/shell";
import { findEvaluation } from "./status.ts";

const Broker = struct("SchedulerConfiguration", { pauseEvalBroker: bool(1) });
const Configuration = struct("SchedulerConfigurationResponse", { schedulerConfig: ref(1, () => Broker) });
const Counted = struct("EvalCountResponse", { count: int(1) });

export const command: Command = {
  path: ["eval", "delete"],
  summary: "Delete evaluations by ID or using a filter",
  usage: "[options] [<evaluation>]",
  help: "Deletes evaluations, to help a region recover from a flood of them. The queue of evaluations must be paused first.",
  usesApi: true,
  flags: [
    { name: "filter", type: "text", value: "expression", help: "Deletes all evaluations that match the expression." },
    { name: "yes", type: "bool", help: "Confirms the deletion of everything that -filter selects." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, io } = context;
  const problem = usageProblem(context);
  if (problem) return fail(context, "Error validating command args and flags: ", err("invalid", problem).failure);
  const config = await api.read("operator.scheduler.read", Configuration);
  if (!config.ok) return fail(context, "Error querying scheduler configuration: ", config.failure);
  if (!config.value.schedulerConfig.pauseEvalBroker) return explainPause(context);
  const body = await selection(context);
  const deleted = body.ok ? await api.read("evaluations.delete", Counted, { body: body.value }) : body;
  if (!deleted.ok) return fail(context, "Error deleting evaluations: ", deleted.failure);
  const { count } = deleted.value;
  io.out(
    count === 0
      ? "No evaluations were deleted\n"
      : `Successfully deleted ${count} evaluation${count === 1 ? "" : "s"}\n`,
  );
  return 0;
}

function usageProblem({ args, flags }: Context): string | undefined {
  if (args.length > 1) return `expected 1 argument, got ${args.length}`;
  if (flags.has("filter") === (args.length === 1)) return "evaluation ID or filter flag required";
  if (flags.has("filter") && !flags.bool("yes"))
    return "-filter needs -yes; `eval list -filter` shows what it would delete";
  return undefined;
}

function explainPause({ io, program }: Context): number {
  const pause = `${program} operator scheduler set-config -pause-eval-broker`;
  io.err("Eval broker is not paused\n");
  io.out(`To delete evaluations you must first pause the eval broker by running "${pause}=true"\n`);
  io.out(`After the deletion is complete, unpause the eval broker by running "${pause}=false"\n`);
  return 1;
}

async function selection(context: Context): Promise<Result<string>> {
  const [wanted] = context.args;
  if (wanted === undefined) return ok(encodeValue({ Filter: context.flags.text("filter") }));
  const found = await findEvaluation(context, wanted);
  return found.ok ? ok(encodeValue({ EvalIDs: [found.value.id] })) : found;
}
