import type { Result } from "#core/base";
import type { Job } from "#core/model";
import type { StatePorts } from "./launch.ts";

export interface GatewayPorts extends Pick<StatePorts, "store"> {
  /** Writes the configuration entries that the gateways of a job describe. */
  readonly writeGateways?: (job: Job) => Promise<Result<void>>;
}

export function hasGateway({ taskGroups }: Job): boolean {
  return taskGroups?.some(({ services }) => services?.some(({ connect }) => connect?.gateway)) ?? false;
}

/**
 * Writes the configuration entries for the gateways of a job that is about to be registered, unless the registration
 * will fail its index check. Returns the failure if there is one.
 */
export async function writeGateways(
  {
    job,
    enforceIndex,
    jobModifyIndex,
  }: { readonly job: Job; readonly enforceIndex: boolean; readonly jobModifyIndex: number },
  ports: GatewayPorts,
): Promise<Result<never> | undefined> {
  const isOutdated = enforceIndex && (ports.store().job(job.namespace, job.id)?.jobModifyIndex ?? 0) !== jobModifyIndex;
  const written = isOutdated ? undefined : await ports.writeGateways?.(job);
  return written?.ok === false ? written : undefined;
}
