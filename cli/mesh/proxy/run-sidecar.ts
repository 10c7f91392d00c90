import { err, type Logger, ok, type Result } from "#core/base";
import { type AgentService, readService, readAgentServices, readServices, type Transport } from "#integrations/consul";
import { type ConnectedConsul, meantText, type MeshContext } from "#mesh/local";
import { checkUpstreams, type SidecarOptions } from "#mesh/source";
import { bootstrapText, type ProxyCommand, type RunningProxy, runProxy, SidecarRole } from "#mesh/standalone";

/** The maximum number of instances that are listed in an error message. */
const INSTANCES_SHOWN = 5;

export interface SidecarCommand extends ProxyCommand {
  readonly options: SidecarOptions;
  /** The service that the instance must belong to. It guards against a wrong instance ID. */
  readonly service: string | undefined;
}

/** Starts a sidecar. All checks come before anything is registered or written. */
export async function runSidecar(command: SidecarCommand, context: MeshContext): Promise<Result<RunningProxy>> {
  const checked = checkUpstreams(command.options.upstreams);
  if (!checked.ok) return checked;
  return runProxy(command, context, async (consul) => {
    const parent = await parentOf(command, consul);
    if (!parent.ok) return parent;
    await warnOfUnknown(command, consul, context.logger);
    return ok(new SidecarRole(command.options, parent.value));
  });
}

async function parentOf(
  { options, service }: SidecarCommand,
  { transport }: ConnectedConsul,
): Promise<Result<AgentService>> {
  const found = await readService(transport, options.sidecarFor);
  if (!found.ok) return found;
  if (!found.value) return unknownInstance(transport, options.sidecarFor);
  if (service !== undefined && found.value.Service !== service)
    return err("conflict", `${options.sidecarFor} is an instance of ${found.value.Service}, not of ${service}`, {
      field: "-service",
    });
  if (found.value.Kind !== undefined && found.value.Kind !== "")
    return err("invalid", `${options.sidecarFor} is itself a ${found.value.Kind}`, { field: "-sidecar-for" });
  return ok(found.value);
}

async function unknownInstance(transport: Transport, id: string): Promise<Result<never>> {
  const services = await readAgentServices(transport);
  const known = services.ok ? services.value.filter(({ Kind: kind }) => !kind) : [];
  const instances = known.filter(({ Service: service }) => service === id).map((each) => each.ID);
  const meant = meantText(
    id,
    known.map((each) => each.ID),
  );
  return err("not_found", `no service with the ID ${JSON.stringify(id)} is registered at this Consul agent`, {
    field: "-sidecar-for",
    hint:
      instances.length > 0
        ? `${id} is the name of a service; its instances are ${instances.slice(0, INSTANCES_SHOWN).join(", ")}`
        : (meant ??
          "register the service first; the ID is that of the instance, not its name (GET /v1/agent/services)"),
  });
}

/**
 * Warns about upstreams that are not in the catalogue. They are not refused, because a caller may start before the
 * services that it calls.
 */
async function warnOfUnknown(
  { options }: SidecarCommand,
  { transport }: ConnectedConsul,
  logger: Logger,
): Promise<void> {
  if (options.upstreams.length === 0) return;
  const seen = await readServices(transport);
  if (!seen.ok || !seen.value.isComplete) return;
  for (const { service } of options.upstreams) {
    if (seen.value.names.includes(service)) continue;
    const hint = meantText(service, seen.value.names);
    logger.log("warn", `the upstream ${service} is not in Consul's catalogue, so requests to it fail until it is`, {
      ...(hint !== undefined && { hint }),
    });
  }
}

/**
 * Returns the bootstrap configuration for an Envoy that is not started by Drover. That Envoy gets its configuration
 * from the `mesh proxy` command that runs for the same ID.
 */
export function printBootstrap(command: SidecarCommand, context: MeshContext): Promise<Result<string>> {
  return bootstrapText(command, context, async (consul) => {
    const parent = await parentOf(command, consul);
    return parent.ok ? ok(new SidecarRole(command.options, parent.value)) : parent;
  });
}
