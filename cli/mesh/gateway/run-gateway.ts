import { unseenServices } from "#integrations/consul";
import { ok, type Result } from "#core/base";
import type { MeshContext } from "#mesh/local";
import { bootstrapText, GatewayRole, type ProxyCommand, type RunningProxy, runProxy } from "#mesh/standalone";
import type { GatewayOptions } from "#mesh/source";

export interface GatewayCommand extends ProxyCommand {
  readonly options: GatewayOptions;
}

export function runGateway(command: GatewayCommand, context: MeshContext): Promise<Result<RunningProxy>> {
  const { options } = command;
  return runProxy(command, context, async ({ transport }) => {
    const kind = `${options.kind}-gateway` as const;
    const unseen = kind === "mesh-gateway" ? [] : await unseenServices(transport, kind, options.service);
    for (const name of unseen)
      context.logger.log("warn", `the Consul token lacks service:read on ${JSON.stringify(name)}: it is not served`);
    return ok(new GatewayRole(options));
  });
}

/** Returns the bootstrap configuration for an Envoy that is not started by Drover. */
export function printGatewayBootstrap(command: GatewayCommand, context: MeshContext): Promise<Result<string>> {
  return bootstrapText(command, context, () => Promise.resolve(ok(new GatewayRole(command.options))));
}
