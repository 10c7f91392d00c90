import type { Session } from "node:inspector/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { err, failureOf, ok, orThrow, REDACTED, type Result } from "#core/base";
import { withoutInlineSecrets } from "#core/config";
import { type Body, countOf, type Parameters } from "./parameters.ts";

const SECONDS_MAX = 60;
/** Matches an option of the agent that takes a secret, and its value. The words are separated by NUL characters. */
const SECRET_OPTION = /(\0--?(?:encrypt|[\w-]*token)[=\0])[^\0]*/g;

/** The commands of V8's inspector with which a profile begins and ends. */
interface Recipe {
  readonly begin: readonly (readonly [method: string, options?: object])[];
  readonly end: string;
}

/**
 * The available profiles by name. The heap profiles sample where memory was allocated. Heap snapshots are not offered,
 * because they would contain the root keys, and taking one would block the agent for seconds.
 */
const recipes: ReadonlyMap<string, Recipe> = new Map([
  ["profile", { begin: [["Profiler.enable"], ["Profiler.start"]], end: "Profiler.stop" }],
  ["heap", sampling(false)],
  ["allocs", sampling(true)],
]);

function sampling(keepsCollected: boolean): Recipe {
  const options = {
    includeObjectsCollectedByMajorGC: keepsCollected,
    includeObjectsCollectedByMinorGC: keepsCollected,
  };
  return { begin: [["HeapProfiler.startSampling", options]], end: "HeapProfiler.stopSampling" };
}

/** Takes profiles of the main thread, one at a time. */
export class Profiles {
  #isBusy = false;

  take(parameters: Parameters, signal: AbortSignal): Result<Body> {
    const name = parameters["id"] ?? "";
    if (name === "cmdline")
      return ok([process.argv.map(withoutInlineSecrets).join("\0").replace(SECRET_OPTION, `$1${REDACTED}`)]);
    if (name === "goroutine") return ok([activity()]);
    const [recipe, seconds] = [recipes.get(name), countOf(parameters, "seconds", 1, SECONDS_MAX)];
    if (!recipe)
      return err("not_found", `Pprof profile not found profile: ${name}`, {
        hint: `the profiles are ${[...recipes.keys()].join(", ")}, goroutine and cmdline`,
      });
    if (!seconds.ok) return seconds;
    if (this.#isBusy)
      return err("too_many", "this agent is already taking a profile", { hint: "try again afterwards" });
    this.#isBusy = true;
    return ok(later(record(recipe, seconds.value, signal).finally(() => (this.#isBusy = false))));
  }
}

/**
 * Wraps an unfinished profile in a body, so that the answer can begin at once. A server that forwards the request waits
 * only a few seconds for the start of a node's answer.
 */
async function* later(profile: Promise<Result<string>>): AsyncGenerator<string> {
  yield orThrow(await profile);
}

async function record({ begin, end }: Recipe, seconds: number, signal: AbortSignal): Promise<Result<string>> {
  let session: Session | undefined;
  try {
    session = new (await import("node:inspector/promises")).Session();
    session.connect();
    for (const [method, options] of begin) await session.post(method, options);
    await sleep(seconds * 1000, undefined, { signal }).catch(() => undefined);
    const { profile } = (await (session.post(end) as Promise<unknown>)) as { readonly profile: unknown };
    return ok(JSON.stringify(profile));
  } catch (error) {
    return { ok: false, failure: failureOf(error) };
  } finally {
    session?.disconnect();
  }
}

/** Describes what the process waits for and how much memory it uses. Node has no goroutines that it could list. */
function activity(): string {
  const counts = new Map<string, number>();
  for (const kind of process.getActiveResourcesInfo().toSorted()) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const lines = (pairs: Iterable<[string, number]>): string[] =>
    [...pairs].map(([name, value]) => `  ${name} = ${value}`);
  const memory = Object.entries<number>({ ...process.memoryUsage() });
  return ["active resources", ...lines(counts), "memory in bytes", ...lines(memory), ""].join("\n");
}
