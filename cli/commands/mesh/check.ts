import { err, ok, type Result } from "#core/base";
import type { Intention } from "#core/mesh";
import { type NativeIntention, splitServiceName } from "#core/native-mesh";
import { findAllocation } from "#cli/commands/alloc";
import { checkCall, systemMesh } from "#cli/mesh";
import { apiFlags, type Command, type Context, fail, failUsage } from "#cli/shell";
import { isAllocationId, proxyNamed } from "./allocations.ts";
import { consulFlags, consulOf } from "./flags.ts";

const CONSUL_FLAGS = consulFlags("intentions:read on the destination");

export const command: Command = {
  path: ["mesh", "check"],
  summary: "Says whether one service may call another",
  usage: "SOURCE DESTINATION [options]",
  help: `Says whether the intentions allow the call, and which intention decides. Exits 0 if it is allowed, 2 if not.
SOURCE and DESTINATION are names of services, or IDs of allocations that have a proxy.
The native mesh answers if one of them belongs to it, and otherwise Consul does. The region gets the token in NOMAD_TOKEN.`,
  usesApi: false,
  takesLateOptions: true,
  flags: [
    { name: "path", type: "text", value: "path", help: "Path of the HTTP request, if intentions depend on it." },
    { name: "method", type: "text", value: "method", help: "Method of the HTTP request. Default GET." },
    { name: "provider", type: "text", value: "name", help: "The mesh that answers: native or consul." },
    { name: "force", type: "bool", help: "Accepts services that are not in Consul's catalogue." },
    ...apiFlags.filter(({ name }) => ["address", "region", "namespace"].includes(name)),
    ...CONSUL_FLAGS,
  ],
  run,
};

const EXIT_DENIED = 2;

/** The source or the destination of a call. */
interface Party {
  readonly name: string;
  readonly namespace: string;
  /** It is undefined if only the name of the service is known. */
  readonly isNative?: boolean;
}

interface Question {
  readonly source: Party;
  readonly destination: Party;
  readonly request: { readonly path: string; readonly method: string } | undefined;
}

interface Verdict {
  readonly isAllowed: boolean;
  readonly by: Intention | undefined;
}

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [path, provider] = [flags.text("path"), flags.text("provider")];
  if (args.length !== 2) return failUsage(context, "This command takes two arguments: SOURCE DESTINATION");
  if (path !== undefined && !path.startsWith("/")) return failUsage(context, "-path: the path must begin with a slash");
  if (provider !== undefined && provider !== "native" && provider !== "consul")
    return failUsage(context, "-provider: the provider must be native or consul");
  if (provider === "native" && flags.has("token"))
    return failUsage(context, "-token is for Consul; put the token for the region into NOMAD_TOKEN");
  const [from, to] = await Promise.all([partyOf(context, args[0] ?? ""), partyOf(context, args[1] ?? "")]);
  if (!from.ok) return fail(context, "", from.failure);
  if (!to.ok) return fail(context, "", to.failure);
  const request = path === undefined ? undefined : { path, method: (flags.text("method") ?? "GET").toUpperCase() };
  const question = { source: from.value, destination: to.value, request };
  const isNative = provider === undefined ? await isInNativeMesh(context, question) : ok(provider === "native");
  const verdict = isNative.ok ? await (isNative.value ? askRegion : askConsul)(context, question) : isNative;
  if (!verdict.ok) return fail(context, "", verdict.failure);
  const { isAllowed, by } = verdict.value;
  const reason = by
    ? `by the intention ${by.SourceName} => ${by.DestinationName} (precedence ${by.Precedence}${by.ID ? `, ${by.ID}` : ""})`
    : "by default: no intention names them";
  io.out(`${from.value.name} => ${to.value.name}: ${isAllowed ? "allowed" : "denied"} ${reason}\n`);
  return isAllowed ? 0 : EXIT_DENIED;
}

/**
 * Resolves an allocation ID to its service, and takes any other word as the name of a service. The lookup is skipped
 * with `-token`, because it would send the Consul token to the Drover agent.
 */
async function partyOf(context: Context, word: string): Promise<Result<Party>> {
  if (!isAllocationId(word) || context.flags.has("token") || context.flags.bool("force"))
    return ok({ name: word, namespace: context.namespace || "default" });
  const [allocation, proxy] = await Promise.all([findAllocation(context, word), proxyNamed(context, word)]);
  if (!proxy.ok) return proxy;
  if (!allocation.ok) return allocation;
  const { job, taskGroup, namespace } = allocation.value;
  const services = job?.taskGroups?.find(({ name }) => name === taskGroup)?.services ?? [];
  const isNative = services.some(({ connect, provider }) => connect && provider === "nomad");
  return ok({ name: proxy.value.Service, namespace, isNative });
}

/** A region that does not answer counts as having no such service, because the command also works without an agent. */
async function isInNativeMesh({ api, flags }: Context, { source, destination }: Question): Promise<Result<boolean>> {
  if (source.isNative !== undefined && destination.isNative === !source.isNative)
    return err("invalid", `${source.name} and ${destination.name} are in different meshes`, {
      hint: "give their services the same provider",
    });
  const known = source.isNative ?? destination.isNative;
  if (known !== undefined || CONSUL_FLAGS.some(({ name }) => flags.has(name))) return ok(known ?? false);
  const answers = await Promise.all(
    [source, destination]
      .map(qualified)
      .map(({ name, namespace }) => api.call("mesh.proxies.list", { params: { name }, query: { namespace } })),
  );
  return ok(answers.some((answer) => answer.ok && (JSON.parse(answer.value.body) as unknown[]).length > 0));
}

/** In the native mesh, a service may be written as `NAMESPACE/NAME`. */
function qualified({ name, namespace }: Party): Party {
  return splitServiceName(name, namespace);
}

async function askRegion({ api }: Context, { request, ...parties }: Question): Promise<Result<Verdict>> {
  const [source, { name, namespace }] = [qualified(parties.source), qualified(parties.destination)];
  const query = { source: `${source.namespace}/${source.name}`, destination: name, namespace, ...request };
  const answer = await api.call("mesh.intentions.check", { query });
  if (!answer.ok) return answer;
  const verdict = JSON.parse(answer.value.body) as { Allowed: boolean; Intention: NativeIntention | null };
  if (verdict.Intention?.Permissions && !request)
    return err("invalid", `what ${source.name} may do at ${name} depends on the request`, {
      field: "-path",
      hint: "name it with -path and -method",
    });
  return ok({ isAllowed: verdict.Allowed, by: verdict.Intention ?? undefined });
}

async function askConsul(
  { flags, env }: Context,
  { source, destination, request }: Question,
): Promise<Result<Verdict>> {
  const names = { source: source.name, destination: destination.name };
  const call = { consul: consulOf(flags), ...names, request, force: flags.bool("force") };
  const verdict = await checkCall(call, systemMesh(env, { level: "error", json: false }));
  if (verdict.ok || verdict.failure.code !== "unavailable") return verdict;
  const hint = [verdict.failure.hint, "to ask the native mesh, add -provider native"].filter(Boolean).join("; ");
  return { ok: false, failure: { ...verdict.failure, hint } };
}
