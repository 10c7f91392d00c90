import { SchedulerConfigurationResponse } from "#core/model";
import { keyValues } from "#cli/render";
import { jsonAndTemplateFlags, type Command, type Context, fail, showFormatted, wantsFormatted } from "#cli/shell";

export const command: Command = {
  path: ["operator", "scheduler", "get-config"],
  summary: "Display the current scheduler configuration",
  usage: "[options]",
  help: "Shows the settings of the schedulers, which apply to the whole region.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

const PREFIX = "Error querying scheduler configuration: ";

async function run(context: Context): Promise<number> {
  const { api, io } = context;
  if (wantsFormatted(context)) {
    const answer = await api.call("operator.scheduler.read", {});
    return answer.ok ? showFormatted(context, answer.value.body) : fail(context, PREFIX, answer.failure);
  }
  const found = await api.read("operator.scheduler.read", SchedulerConfigurationResponse, {});
  if (!found.ok) return fail(context, PREFIX, found.failure);
  const { preemptionConfig, ...config } = found.value.schedulerConfig;
  const pairs = keyValues([
    ["Scheduler Algorithm", config.schedulerAlgorithm],
    ["Memory Oversubscription", config.memoryOversubscriptionEnabled],
    ["Reject Job Registration", config.rejectJobRegistration],
    ["Pause Eval Broker", config.pauseEvalBroker],
    ["Preemption System Scheduler", preemptionConfig.systemSchedulerEnabled],
    ["Preemption Service Scheduler", preemptionConfig.serviceSchedulerEnabled],
    ["Preemption Batch Scheduler", preemptionConfig.batchSchedulerEnabled],
    ["Preemption SysBatch Scheduler", preemptionConfig.sysBatchSchedulerEnabled],
    ["Node Limit For Feasibility Checks", config.nodeLimitForFeasibilityChecks],
    ["Modify Index", config.modifyIndex],
  ]);
  io.out(`${pairs}\n`);
  return 0;
}
