/** Finds the proxies that run as tasks of allocations. */
import { err, ok, type Result } from "#core/base";
import { AllocListStub, isServiceName } from "#core/model";
import { findAllocation } from "#cli/commands/alloc";
import type { Context } from "#cli/shell";

/** The maximum number of a service's allocations that are asked for their proxies. */
const ALLOCATIONS_MAX = 50;

export interface ResourceReport {
  readonly Kind: string;
  readonly Name: string;
  readonly Version: string;
  readonly Refused: string;
  readonly Config?: unknown;
}

/** The fields that are reported for every proxy, whether it runs in an allocation or on its own. */
export interface ProxyReport {
  readonly ProxyID: string;
  readonly Service: string;
  readonly Port: number;
  readonly EnvoyVersion: string;
  readonly State: string;
  readonly Problem?: string;
  readonly Resources: readonly ResourceReport[];
  readonly Differences?: readonly string[];
}

export function isAllocationId(word: string): boolean {
  return /^[\da-f]{8}(?:-[\da-f-]*)?$/.test(word);
}

/** Asks for the proxies of an allocation, or for those of a service. A proxy's own ID is accepted too. */
export async function proxiesNamed(context: Context, name: string): Promise<Result<ProxyReport[]>> {
  const ofProxy = /-([\da-f]{8})$/.exec(name)?.[1];
  const id = isAllocationId(name) ? name : ofProxy;
  const allocation = id === undefined ? undefined : await findAllocation(context, id);
  const ids = allocation?.ok ? ok([allocation.value.id]) : await allocationsOf(context, name);
  if (!ids.ok) return ids;
  const answers = await Promise.all(ids.value.map((each) => proxiesOfAllocation(context, each)));
  const isMeant = (proxy: ProxyReport): boolean => id === name || proxy.ProxyID === name || proxy.Service === name;
  const found = answers.flatMap((answer) => (answer.ok ? answer.value.filter(isMeant) : []));
  const failures = answers.filter((answer) => !answer.ok);
  if (found.length === 0)
    return (
      failures[0] ??
      err("not_found", `no running allocation has a proxy for ${JSON.stringify(name)}`, {
        hint: "name a service with a connect block, or the ID of its allocation",
      })
    );
  for (const { failure } of failures) context.io.err(`An allocation is left out: ${failure.message}\n`);
  return ok(found);
}

async function allocationsOf({ api, io }: Context, service: string): Promise<Result<string[]>> {
  if (!isServiceName(service)) return ok([]);
  const tasks = ["proxy", "ingress", "terminating", "mesh"].map((role) => `"connect-${role}-${service}" in TaskStates`);
  const query = { filter: `ClientStatus == "running" and (${tasks.join(" or ")})`, per_page: ALLOCATIONS_MAX + 1 };
  const found = await api.list("allocations.list", AllocListStub, { query });
  if (!found.ok) return found;
  if (found.value.length > ALLOCATIONS_MAX) io.err(`Only the first ${ALLOCATIONS_MAX} allocations are shown.\n`);
  return ok(found.value.slice(0, ALLOCATIONS_MAX).map(({ id }) => id));
}

async function proxiesOfAllocation({ api }: Context, id: string): Promise<Result<ProxyReport[]>> {
  const answer = await api.call("allocation.proxies", { params: { id } });
  return answer.ok ? ok(JSON.parse(answer.value.body) as ProxyReport[]) : answer;
}

/** Like `proxiesNamed`, but refuses a name that stands for several proxies. */
export async function proxyNamed(context: Context, name: string): Promise<Result<ProxyReport>> {
  const found = await proxiesNamed(context, name);
  if (!found.ok) return found;
  if (found.value.length === 1) return ok(found.value[0] as ProxyReport);
  return err("bad_request", `${JSON.stringify(name)} has several proxies`, {
    hint: `name one of them: ${found.value.map(({ ProxyID: id }) => id).join(", ")}`,
  });
}
