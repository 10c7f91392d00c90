import type { ApiClient } from "#core/api";
import { err, failure, FailureError, matchesGlob, orThrow } from "#core/base";
import {
  hasWork,
  type Inventory,
  type MoveOptions,
  type MoveStep,
  planMove,
  selects,
  writesTarget,
} from "#core/moving";
import { confirm, type Context, fail, untilAnswered } from "#cli/shell";
import { Mover, type Pace } from "./mover.ts";
import { readAccess, readInventory } from "./read-inventory.ts";
import { forEachAtOnce, Remote, REQUESTS_AT_ONCE } from "./remote.ts";
import { planText } from "./show-plan.ts";
import { refusalOf } from "./write-item.ts";

const EXIT_UNRESOLVED = 2;

interface Side {
  readonly api: ApiClient;
  readonly address: string;
  /** Says whether this is the Drover cluster that the general options describe. */
  readonly isOwn: boolean;
}

interface MoveRequest extends MoveOptions, Pace {
  readonly source: Side;
  readonly target: Side;
  readonly allowsPartial: boolean;
  readonly consent: "given" | "ask" | "plan-only";
}

/** Reads both regions, shows the plan, and applies it if the user agrees. Returns the exit code. */
export async function runMove(caller: Context, request: MoveRequest): Promise<number> {
  const context = withPrintableOutput(caller);
  const remoteOf = ({ api, address }: Side): Remote =>
    new Remote(api, address, async (read) =>
      context.signal.aborted ? err("cancelled", "the command was interrupted") : untilAnswered(context, read),
    );
  const [source, target] = [remoteOf(request.source), remoteOf(request.target)];
  try {
    const { steps, from, to } = await plan(request, source, target);
    context.io.out(`Plan for moving from ${source.address} to ${target.address}:\n\n${planText(steps, from, to)}`);
    if (request.consent !== "plan-only" && steps.some(hasWork)) {
      if (request.consent === "ask" && !(process.stdin.isTTY && (await confirm(context, "Apply this plan?"))))
        return fail(context, "", failure("cancelled", "Nothing was changed.", { hint: "confirm with -y" }));
      const left = await new Mover(context, { ...request, source, target, planned: from.items }).apply(steps);
      const message = `${left} of ${steps.filter(hasWork).length} steps were not completed.`;
      if (left > 0)
        return fail(context, "", failure("conflict", message, { hint: "run the command again to continue" }));
    }
    return conclude(context, request, steps, from);
  } catch (error) {
    if (error instanceof FailureError) return fail(context, "Error: ", error.failure);
    throw error;
  }
}

/** Names and errors come from the other cluster, which could use control characters to erase lines of the plan. */
function withPrintableOutput(context: Context): Context {
  const { io } = context;
  const printable = (text: string): string => text.replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu, "?");
  return {
    ...context,
    io: {
      ...io,
      out: (text) => io.out(typeof text === "string" ? printable(text) : text),
      err: (text) => io.err(printable(text)),
    },
  };
}

async function plan(request: MoveRequest, source: Remote, target: Remote) {
  const [first, second] = [
    await contact(source, request.source, request),
    await contact(target, request.target, request),
  ];
  const from = await naming(
    source,
    readInventory(source, first, (key) => selects(request, key)),
  );
  refuseUnmatched(request, [...from.keys]);
  const to = await naming(
    target,
    readInventory(target, second, (key) => from.items.has(key)),
  );
  const steps = orThrow(planMove(from, to, request));
  const refusals = new Map<string, string>();
  await forEachAtOnce(steps.filter(writesTarget), REQUESTS_AT_ONCE, async ({ item }) => {
    const refusal = item.kind === "job" ? await refusalOf(target, to, item.value) : "";
    if (refusal !== "") refusals.set(item.key, refusal);
  });
  return { from, to, steps: refusals.size === 0 ? steps : orThrow(planMove(from, to, request, refusals)) };
}

/** A mistyped -except would otherwise move, and perhaps stop, the very job that it was meant to protect. */
function refuseUnmatched(options: MoveOptions, keys: readonly string[]): void {
  for (const option of ["only", "except"] as const) {
    const unmatched = options[option].find((pattern) => !keys.some((key) => matchesGlob(key, pattern)));
    if (unmatched !== undefined)
      orThrow(
        err("not_found", `nothing in the source matches -${option} ${unmatched}`, {
          hint: "a key looks like job:default/web",
        }),
      );
  }
}

async function contact(remote: Remote, { isOwn }: Side, { allowsPartial }: MoveRequest) {
  // The hints of the transport name the general options, which do not apply to the other cluster.
  const hint = isOwn ? undefined : "check the URL, -other-token, and the other options that begin with -other";
  const access = await naming(remote, readAccess(remote), hint);
  if (access === "partial" && !allowsPartial) {
    const option = isOwn ? "-token or DROVER_TOKEN" : "-other-token or DROVER_OTHER_TOKEN";
    orThrow(
      err(
        "denied",
        `the token for ${remote.address} is not a management token, so lists may silently leave objects out`,
        {
          hint: `give a management token with ${option}, or add -partial to move only what this token sees`,
        },
      ),
    );
  }
  return { access, isDrover: isOwn };
}

/** Adds the address to a failure, because the answers of the two clusters look the same. */
function naming<T>({ address }: Remote, work: Promise<T>, hint?: string): Promise<T> {
  return work.catch((error: unknown) => {
    if (!(error instanceof FailureError)) throw error;
    const { code, message } = error.failure;
    return orThrow(err(code, `cannot read ${address}: ${message}`, { hint: hint ?? error.failure.hint }));
  });
}

function conclude(context: Context, { consent }: MoveRequest, steps: readonly MoveStep[], from: Inventory): number {
  const count = (wanted: MoveStep["action"]): number => steps.filter(({ action }) => action === wanted).length;
  const [conflicts, blocked] = [count("conflict"), count("blocked") + from.unreadable.size];
  const outcome = !steps.some(hasWork)
    ? "There is nothing to do."
    : consent === "plan-only"
      ? "Nothing was changed."
      : "Done.";
  context.io.out(`${outcome}\n`);
  if (conflicts + blocked === 0) return 0;
  const hint =
    conflicts > 0 ? "-overwrite KEY replaces an object that differs, and -except KEY leaves it out" : undefined;
  fail(context, "", failure("conflict", `Not moved: ${conflicts} in conflict, ${blocked} blocked.`, { hint }));
  return EXIT_UNRESOLVED;
}
