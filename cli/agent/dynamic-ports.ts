import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";

export function dynamicPortsOf(client: NonNullable<AgentSettings["client"]>): {
  readonly min: number;
  readonly max: number;
} {
  // The scheduler takes 0 for the default too.
  return { min: client.min_dynamic_port || 20_000, max: client.max_dynamic_port || 32_000 };
}

/** Refuses an empty range, with which the node would look ready but could never give a port to a task. */
export function refuseDynamicPorts({ client = {} }: AgentSettings): Result<never> | undefined {
  const { min, max } = dynamicPortsOf(client);
  if (min <= max) return undefined;
  return err("invalid", `client.min_dynamic_port is ${min}, which is above client.max_dynamic_port (${max})`, {
    field: "client.min_dynamic_port",
    hint: "set both, so that the range has ports for the tasks",
  });
}
