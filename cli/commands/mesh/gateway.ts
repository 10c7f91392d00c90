import { ok, type Result } from "#core/base";
import {
  type GatewayCommand,
  type GatewayOptions,
  MESH_GATEWAY,
  parseGatewayKind,
  parsePlace,
  loadProxies,
} from "#cli/mesh";
import { type Command, type Context, fail } from "#cli/shell";
import { adminBindOf, consulFlags, consulOf, envoyFlags, runningFlags } from "./flags.ts";
import { meshContext, runUntilSignal } from "./running.ts";

export const command: Command = {
  path: ["mesh", "gateway"],
  summary: "Runs an Envoy as gateway of the mesh",
  usage: "[options] -kind ingress|terminating|mesh [-- envoy arguments]",
  help:
    "Registers a gateway, runs an Envoy for it and configures that Envoy from Consul's data, until a signal ends it.\n" +
    "Ingress and terminating gateways follow the configuration entry of their kind and name; a mesh gateway passes on\n" +
    "traffic between datacenters. If this command is killed, Envoy keeps running. Run the command again for the same\n" +
    "ID, and it takes over the running Envoy.",
  usesApi: false,
  handlesSignals: true,
  flags: [
    { name: "kind", type: "text", value: "kind", help: "Kind of gateway: ingress, terminating or mesh." },
    {
      name: "service",
      type: "text",
      value: "name",
      help: "Name of its service and configuration entry. Default KIND-gateway.",
    },
    { name: "proxy-id", type: "text", value: "id", help: "ID of its registration. Default: the service's name." },
    { name: "bind", type: "text", value: "address", help: "Address to listen on. Default 127.0.0.1." },
    { name: "port", type: "int", value: "port", help: "Port of a terminating or mesh gateway. Default: a free one." },
    {
      name: "wan-address",
      type: "text",
      value: "address:port",
      help: "Address at which other datacenters reach a mesh gateway. Default: the one that it listens on.",
    },
    ...envoyFlags,
    ...consulFlags("the rules in docs/mesh.md"),
    ...runningFlags,
  ],
  run,
};

const DEFAULT_BIND = "127.0.0.1";

async function run(context: Context): Promise<number> {
  const { flags, args } = context;
  const options = optionsOf(context);
  if (!options.ok) return fail(context, "", options.failure);
  const adminBind = adminBindOf(flags);
  if (!adminBind.ok) return fail(context, "", adminBind.failure);
  const asked: GatewayCommand = {
    consul: consulOf(flags),
    options: options.value,
    envoy: flags.text("envoy"),
    envoyArguments: args,
    adminBind: adminBind.value,
  };
  const mesh = meshContext(context);
  if (!mesh.ok) return fail(context, "", mesh.failure);
  const proxies = await loadProxies();
  if (!flags.bool("bootstrap")) return runUntilSignal(context, mesh.value, () => proxies.runGateway(asked, mesh.value));
  const printed = await proxies.printGatewayBootstrap(asked, mesh.value);
  if (!printed.ok) return fail(context, "", printed.failure);
  context.io.out(printed.value);
  return 0;
}

function optionsOf({ flags }: Context): Result<GatewayOptions> {
  const kind = parseGatewayKind(flags.text("kind"));
  if (!kind.ok) return kind;
  const named = flags.text("wan-address");
  const wan = named === undefined ? ok(undefined) : parsePlace(named, "-wan-address");
  if (!wan.ok) return wan;
  const service = flags.text("service") ?? `${kind.value}-gateway`;
  return ok({
    kind: kind.value,
    service,
    proxyId: flags.text("proxy-id") ?? service,
    bindAddress: flags.text("bind") ?? DEFAULT_BIND,
    bindPort: flags.int("port"),
    wan: wan.value,
    gatewayService: flags.text("mesh-gateway") ?? MESH_GATEWAY,
  });
}
