import { readFileSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import {
  MESH_GATEWAY,
  parseUpstream,
  type ProxyBlock,
  loadProxies,
  type SidecarCommand,
  type UpstreamOption,
} from "#cli/mesh";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { adminBindOf, consulFlags, consulOf, envoyFlags, runningFlags } from "./flags.ts";
import { meshContext, runUntilSignal } from "./running.ts";

export const command: Command = {
  path: ["mesh", "proxy"],
  summary: "Runs an Envoy as the sidecar of a registered service",
  usage: "[options] -sidecar-for ID [-- envoy arguments]",
  help:
    "Registers a sidecar for the service instance, runs an Envoy and configures it from Consul's data, until a signal ends\n" +
    "it or the service is deregistered. If this command is killed, Envoy keeps running. Run the command again for the\n" +
    "same ID, and it takes over the running Envoy. Consul's usual environment variables, such as CONSUL_HTTP_ADDR,\n" +
    "CONSUL_HTTP_TOKEN and CONSUL_CACERT, are used as well.",
  usesApi: false,
  handlesSignals: true,
  flags: [
    { name: "sidecar-for", type: "text", value: "id", help: "ID of the service instance that gets the sidecar." },
    { name: "service", type: "text", value: "name", help: "Refuses an instance of any other service." },
    { name: "proxy-id", type: "text", value: "id", help: "ID of the sidecar. Default ID-sidecar-proxy." },
    {
      name: "upstream",
      type: "list",
      value: "name:port",
      help: "Makes a service available at a local port: NAME:PORT, NAME.DATACENTER:PORT or NAME:ADDRESS:PORT. Repeatable.",
    },
    {
      name: "proxy",
      type: "text",
      value: "file",
      help: "Consul's Proxy block as JSON: Config, Upstreams with their Config and MeshGateway, Expose.Paths.",
    },
    {
      name: "bind",
      type: "text",
      value: "address",
      help: "Address at which other proxies connect. Default 127.0.0.1.",
    },
    {
      name: "port",
      type: "int",
      value: "port",
      help: "Port at which other proxies connect. Default: a free one from 21000 to 21255.",
    },
    ...envoyFlags,
    ...consulFlags("only a service identity of the service"),
    ...runningFlags,
  ],
  run,
};

const DEFAULT_BIND = "127.0.0.1";

async function run(context: Context): Promise<number> {
  const { flags } = context;
  const sidecarFor = flags.text("sidecar-for");
  if (sidecarFor === undefined) return failUsage(context, "This command needs -sidecar-for ID");
  const upstreams = parseAll(flags.list("upstream"));
  if (!upstreams.ok) return fail(context, "", upstreams.failure);
  const block = await readBlock(flags.text("proxy"));
  if (!block.ok) return fail(context, "", block.failure);
  const adminBind = adminBindOf(flags);
  if (!adminBind.ok) return fail(context, "", adminBind.failure);
  const asked: SidecarCommand = {
    consul: consulOf(flags),
    options: {
      sidecarFor,
      proxyId: flags.text("proxy-id"),
      upstreams: [...block.value.upstreams, ...upstreams.value],
      bindAddress: flags.text("bind") ?? DEFAULT_BIND,
      bindPort: flags.int("port"),
      config: block.value.config,
      exposedPaths: block.value.exposedPaths,
      gatewayService: flags.text("mesh-gateway") ?? MESH_GATEWAY,
    },
    service: flags.text("service"),
    envoy: flags.text("envoy"),
    envoyArguments: context.args,
    adminBind: adminBind.value,
  };
  const mesh = meshContext(context);
  if (!mesh.ok) return fail(context, "", mesh.failure);
  const proxies = await loadProxies();
  if (!flags.bool("bootstrap")) return runUntilSignal(context, mesh.value, () => proxies.runSidecar(asked, mesh.value));
  const printed = await proxies.printBootstrap(asked, mesh.value);
  if (!printed.ok) return fail(context, "", printed.failure);
  context.io.out(printed.value);
  return 0;
}

async function readBlock(path: string | undefined): Promise<Result<ProxyBlock>> {
  if (path === undefined) return ok({ config: {}, upstreams: [], exposedPaths: [] });
  const { parseProxyBlock } = await loadProxies();
  try {
    return parseProxyBlock(readFileSync(path, "utf8"));
  } catch (error) {
    return err("io", `-proxy: ${failureOf(error).message}`, { field: "-proxy" });
  }
}

function parseAll(texts: readonly string[]): Result<UpstreamOption[]> {
  const upstreams: UpstreamOption[] = [];
  for (const text of texts) {
    const parsed = parseUpstream(text);
    if (!parsed.ok) return parsed;
    upstreams.push(parsed.value);
  }
  return ok(upstreams);
}
