import { findRunRoot, proxiesOf, type ProxyState } from "#cli/mesh";
import { columns } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { proxiesNamed, type ProxyReport } from "./allocations.ts";

export const command: Command = {
  path: ["mesh", "status"],
  summary: "Shows the mesh proxies of a service, an allocation or this machine",
  usage: "[options] [SERVICE | ALLOCATION]",
  help: "Lists proxies, whether each is connected to its control plane, and what Envoy accepted and refused.\nWithout an argument, it lists those that `mesh proxy` and `mesh gateway` run on this machine.",
  usesApi: true,
  takesLateOptions: true,
  flags: [...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const [name, extra] = context.args;
  if (extra !== undefined) return failUsage(context, "This command takes at most one argument");
  const root = findRunRoot(context.env);
  const all = root.ok ? await proxiesOf(root.value) : [];
  const local = all.filter(({ record }) => name === undefined || record.service === name);
  if (name !== undefined && local.length === 0) {
    const found = await proxiesNamed(context, name);
    return found.ok ? show(context, found.value) : fail(context, "", found.failure);
  }
  if (!root.ok) return fail(context, "", root.failure);
  if (local.length === 0 && !wantsFormatted(context)) {
    context.io.out(`No mesh proxy is recorded in ${root.value}\n`);
    return 0;
  }
  const advice = local.filter(({ isRunning, isOwned }) => isRunning && !isOwned).map(adviceFor);
  return show(context, local.map(answerOf), advice);
}

async function show(
  context: Context,
  proxies: readonly ProxyReport[],
  advice: readonly string[] = [],
): Promise<number> {
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(proxies));
  const rows = proxies.map((proxy) => [
    proxy.ProxyID,
    proxy.Service,
    String(proxy.Port),
    proxy.State,
    proxy.EnvoyVersion,
    counts(proxy),
    String(refusals(proxy).length),
  ]);
  const head = ["Proxy", "Service", "Port", "State", "Envoy", "Clusters/Listeners/Routes", "Refused"];
  context.io.out(`${columns([head, ...rows])}\n`);
  for (const text of [...proxies.flatMap(problems), ...advice]) context.io.out(`\n${text}\n`);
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

function counts({ Resources: resources }: ProxyReport): string {
  const of = (kind: string): number => resources.filter((each) => each.Kind === kind && each.Version !== "").length;
  return `${of("cluster")}/${of("listener")}/${of("route")}`;
}

function refusals({ ProxyID: id, Resources: resources }: ProxyReport): string[] {
  const refused = resources.filter((each) => each.Refused !== "");
  return refused.map(({ Kind, Name, Refused }) => `${id} refused ${Kind} ${Name}: ${Refused}`);
}

function problems(proxy: ProxyReport): string[] {
  const refused = refusals(proxy);
  return refused.length === 0 && proxy.Problem ? [`${proxy.ProxyID}: ${proxy.Problem}`] : refused;
}

function answerOf(proxy: ProxyState): ProxyReport & Record<string, unknown> {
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
