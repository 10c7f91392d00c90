import { findRunRoot, type HeldResource, proxiesOf, type ProxyState } from "#cli/mesh";
import { columns } from "#cli/render";
import { jsonAndTemplateFlags, type Command, type Context, fail, showFormatted, wantsFormatted } from "#cli/shell";

export const command: Command = {
  path: ["mesh", "status"],
  summary: "Shows the mesh proxies of this machine",
  usage: "[options]",
  help: "Lists the proxies on this machine, whether each is connected to its control plane, and what Envoy accepted and refused.",
  usesApi: false,
  flags: [...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const root = findRunRoot(context.env);
  if (!root.ok) return fail(context, "", root.failure);
  const proxies = await proxiesOf(root.value);
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(proxies.map(answerOf)));
  if (proxies.length === 0) {
    context.io.out(`No mesh proxy is recorded in ${root.value}\n`);
    return 0;
  }
  const rows = proxies.map((proxy) => [
    proxy.record.proxyId,
    proxy.record.service,
    String(proxy.record.port),
    stateOf(proxy),
    proxy.envoyVersion,
    counts(proxy.resources),
    String(refusals(proxy).length),
  ]);
  const head = ["Proxy", "Service", "Port", "State", "Envoy", "Clusters/Listeners/Routes", "Refused"];
  context.io.out(`${columns([head, ...rows])}\n`);
  for (const proxy of proxies)
    for (const { kind, name, refusal } of refusals(proxy))
      context.io.out(`\n${proxy.record.proxyId} refused ${kind} ${name}: ${refusal?.reason ?? ""}\n`);
  for (const proxy of proxies) if (proxy.isRunning && !proxy.isOwned) context.io.out(`\n${adviceFor(proxy)}\n`);
  return 0;
}

/** Says what to do about an Envoy whose `mesh proxy` or `mesh gateway` was killed. */
function adviceFor({ record: { proxyId, envoy } }: ProxyState): string {
  return (
    `${proxyId} has no owner, so its Envoy keeps the last configuration.\n` +
    `Start the proxy again to take it over, or end its Envoy with \`kill ${envoy?.pid}\`.`
  );
}

function stateOf({ isRunning, isOwned, isConnected }: ProxyState): string {
  if (!isRunning) return "no Envoy";
  if (!isOwned) return "without owner";
  if (isConnected === undefined) return "does not answer";
  return isConnected ? "connected" : "disconnected";
}

function counts(resources: readonly HeldResource[]): string {
  const of = (kind: HeldResource["kind"]): number =>
    resources.filter((resource) => resource.kind === kind && resource.version !== "").length;
  return `${of("cluster")}/${of("listener")}/${of("route")}`;
}

function refusals({ resources }: ProxyState): HeldResource[] {
  return resources.filter((resource) => resource.refusal !== undefined);
}

function answerOf(proxy: ProxyState): object {
  const { record, envoyVersion } = proxy;
  return {
    ProxyID: record.proxyId,
    Service: record.service,
    ServiceID: record.serviceId,
    Kind: record.kind,
    Port: record.port,
    OwnerPID: record.owner.pid,
    EnvoyPID: record.envoy?.pid ?? 0,
    EnvoyVersion: envoyVersion,
    State: stateOf(proxy),
    Resources: proxy.resources.map(({ kind, name, version, refusal }) => ({
      Kind: kind,
      Name: name,
      Version: version,
      Refused: refusal?.reason ?? "",
    })),
  };
}
