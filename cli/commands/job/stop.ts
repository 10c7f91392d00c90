import { failure, product, shortId } from "#core/base";
import { AllocListStub, isSilent, JobDeregisterResponse, NodeListStub } from "#core/model";
import { type Command, confirm, type Context, fail, failUsage, hint } from "#cli/shell";
import { hintAtLiveChildren } from "./children.ts";
import { findJob } from "./find.ts";
import { followChange } from "./follow-change.ts";

export const command: Command = {
  path: ["job", "stop"],
  aliases: [["stop"]],
  summary: "Stop a running job",
  usage: "[options] <job>...",
  help: "Stops a job and follows its evaluation. The job remains visible until garbage collection removes it. With -purge, it is removed at once.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    { name: "eval-priority", type: "int", value: "priority", help: "The priority of the evaluation, from 1 to 100." },
    { name: "global", type: "bool", help: "Stops a multi-region job in all of its regions." },
    { name: "no-shutdown-delay", type: "bool", help: "Stops without waiting for shutdown_delay." },
    { name: "purge", type: "bool", help: "Removes the job and its history at once." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
    {
      name: "yes",
      type: "bool",
      help: "Does not ask for confirmation if the argument is only the beginning of an id.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length === 0) return failUsage(context, "This command takes at least one argument: <job>");
  // In `job stop web -purge`, `-purge` would be taken for a second job, and web would be stopped but not purged.
  if (context.args.slice(1).some((name) => name.startsWith("-")))
    return failUsage(context, "This command takes only jobs as arguments");
  if (context.args.includes("")) return failUsage(context, "The id of a job must not be empty");
  let worst = 0;
  const untouched = new Set(context.args);
  for (const wanted of context.args)
    if (!context.signal.aborted) worst = Math.max(worst, await stop(context, wanted, () => untouched.delete(wanted)));
  if (!context.signal.aborted || untouched.size === 0) return worst;
  const names = [...untouched].map((name) => JSON.stringify(name)).join(", ");
  context.io.err(`The command was interrupted, and these jobs were not stopped: ${names}\n`);
  return Math.max(worst, 1);
}

async function stop(context: Context, wanted: string, onSent: () => void): Promise<number> {
  const { flags, io } = context;
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  if (id !== wanted && !(await acceptsPrefix(context, id))) {
    const message = `No job has the id ${JSON.stringify(wanted)}, and ${JSON.stringify(id)} was not stopped`;
    return fail(context, "", failure("cancelled", message, { hint: "write the whole id, or confirm with -yes" }));
  }
  const answer = await context.api.read("job.deregister", JobDeregisterResponse, {
    params: { id },
    query: {
      namespace,
      purge: flags.bool("purge"),
      global: flags.bool("global") || undefined,
      eval_priority: flags.int("eval-priority"),
      no_shutdown_delay: flags.bool("no-shutdown-delay") || undefined,
    },
  });
  if (answer.ok || answer.failure.code !== "cancelled") onSent();
  if (!answer.ok) return fail(context, "Error deregistering job: ", answer.failure);
  const { evalId, rolloutId } = answer.value;
  if (rolloutId === "" && (found.value.multiregion?.regions?.length ?? 0) > 1)
    hint(context, "the job continues in its other regions; -global stops it in all of them");
  if (evalId === "" && (rolloutId === "" || flags.bool("detach"))) {
    // A periodic or parameterized job has no allocations, so there is nothing to follow.
    if (context.program === product.compatibleName) return 0;
    io.out(`Job ${JSON.stringify(id)} is ${flags.bool("purge") ? "removed" : "stopped"}\n`);
    await hintAtLiveChildren(context, found.value);
    return 0;
  }
  if (flags.bool("detach")) {
    io.out(`${evalId}\n`);
    return 0;
  }
  const code = await followChange(context, found.value, answer.value);
  if (code === 0) await hintAtRemaining(context, id, namespace);
  return code;
}

/**
 * Asks before stopping a job that was found by a prefix of its id. For example, once `web` has been purged, repeating
 * `job stop web` finds `web-db`, which the user may not have meant.
 */
async function acceptsPrefix(context: Context, id: string): Promise<boolean> {
  if (context.flags.bool("yes")) return true;
  return process.stdin.isTTY && confirm(context, `Are you sure you want to stop job ${JSON.stringify(id)}?`);
}

/** A complete evaluation does not mean that the tasks have ended. They may be slow, or their node may be away. */
async function hintAtRemaining(context: Context, id: string, namespace: string): Promise<void> {
  if (context.program === product.compatibleName) return;
  // The allocations of a purged job are listed only with `all`.
  const query = { namespace, all: true };
  const allocs = await context.api.list("job.allocations", AllocListStub, { params: { id }, query });
  if (!allocs.ok) return;
  const scope = namespace === "default" ? "" : ` -namespace ${namespace}`;
  const hintAt = (some: readonly AllocListStub[], singular: string, plural: string): void => {
    const [first] = some;
    if (first === undefined) return;
    const statement = some.length === 1 ? `1 allocation ${singular}` : `${some.length} allocations ${plural}`;
    hint(context, `${statement}; see \`drover alloc status${scope} ${shortId(first.id)}\``);
  };
  const running = allocs.value.filter(({ clientStatus }) => clientStatus === "running");
  hintAt(running, "has not ended yet", "have not ended yet");
  hintAt(
    await outOfReach(context, allocs.value),
    "may still run, because the servers have lost contact with its node",
    "may still run, because the servers have lost contact with their nodes",
  );
}

/**
 * Returns the allocations whose nodes may not learn of the stop. An allocation can remain lost after its node has
 * returned and stopped it, so the nodes are checked too, if the caller may read them.
 */
async function outOfReach({ api }: Context, allocs: readonly AllocListStub[]): Promise<AllocListStub[]> {
  const missing = allocs.filter(({ clientStatus }) => clientStatus === "lost" || clientStatus === "unknown");
  if (missing.length === 0) return [];
  const nodes = await api.list("nodes.list", NodeListStub);
  if (!nodes.ok) return missing;
  const connected = new Set(nodes.value.filter(({ status }) => !isSilent(status)).map(({ id }) => id));
  return missing.filter(({ nodeId }) => !connected.has(nodeId));
}
