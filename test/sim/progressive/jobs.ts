import { ConsulConnect, ConsulSidecarService, type Job, Progressive, Service, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";

export const defaultBlock = empty(Progressive, {
  steps: [5, 25, 50, 100],
  intervalNs: 30e9,
  warmUpNs: 10e9,
  maxHoldNs: 900e9,
  maxErrors: 1,
});

/** Returns a job whose only group offers a service in the native mesh. A new `text` replaces its allocations. */
export function meshJob(id: string, text: string, count: number, progressive: Progressive | null): Job {
  const connect = empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService) });
  const group = sampleGroup({
    count,
    services: [empty(Service, { name: id, provider: "nomad", connect })],
    tasks: [sampleTask({ env: { text } })],
    update: empty(UpdateStrategy, {
      maxParallel: 10,
      canary: Number(progressive !== null),
      progressDeadlineNs: 60e9,
      progressive,
    }),
  });
  return sampleJob({ id, name: id, taskGroups: [group] });
}
