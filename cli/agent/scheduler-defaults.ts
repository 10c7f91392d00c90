import { defaultSchedulerConfiguration, type SchedulerConfiguration } from "#core/model";
import type { AgentOptions } from "./options.ts";

/** Reads the block `server.default_scheduler_config`, if there is one. */
export function schedulerDefaults(server: AgentOptions["settings"]["server"]): SchedulerConfiguration | undefined {
  const set = server?.default_scheduler_config;
  if (!set) return undefined;
  const defaults = defaultSchedulerConfiguration();
  const [preempts, usually] = [set.preemption_config, defaults.preemptionConfig];
  return {
    ...defaults,
    schedulerAlgorithm: set.scheduler_algorithm ?? defaults.schedulerAlgorithm,
    memoryOversubscriptionEnabled: set.memory_oversubscription_enabled ?? defaults.memoryOversubscriptionEnabled,
    pauseEvalBroker: set.pause_eval_broker ?? defaults.pauseEvalBroker,
    preemptionConfig: {
      systemSchedulerEnabled: preempts?.system_scheduler_enabled ?? usually.systemSchedulerEnabled,
      sysBatchSchedulerEnabled: preempts?.sysbatch_scheduler_enabled ?? usually.sysBatchSchedulerEnabled,
      batchSchedulerEnabled: preempts?.batch_scheduler_enabled ?? usually.batchSchedulerEnabled,
      serviceSchedulerEnabled: preempts?.service_scheduler_enabled ?? usually.serviceSchedulerEnabled,
    },
  };
}
