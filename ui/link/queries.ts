import { type Failure, ok, type Result, slicesOf } from "#core/base";
import { ANSWER_PAUSE_MS } from "./allowance.ts";
import type { Answer, Response, View } from "./messages.ts";
import { CROWDED_PAUSE_MS, currentView, pause, refusalOf, type Source } from "./source.ts";

/** A query returns after this time even without a change, because an answer may also depend on the time. */
const WAIT = "2m";
/** A request costs the agent about as much as this many characters of an answer. */
const REQUEST_CHARACTERS = 40_000;
const PERIOD_MS = 10_000;
const RETRY_MS_MAX = 5000;
const ROWS_PER_CHUNK = 250;

interface Reading {
  readonly views: readonly View[];
  /** The query parameters with which the next request waits for a change. */
  readonly cursor: string;
  readonly body: string;
}

/** The JSON form of `AllRegionsAnswer`. The worker leaves it to the tabs to decode the data. */
interface AllRegionsJson {
  readonly Indexes: string;
  readonly Regions: readonly {
    readonly Region: string;
    readonly Status: View["status"];
    readonly Error: string;
    readonly Age: number | null;
    readonly IsTruncated: boolean;
    readonly Data: unknown;
  }[];
}

/** Reads an answer, and then again whenever it may have changed. */
export const followQuery: Source = async (
  { path, token, mode, isMap = false },
  { channel, waiting, allowance, publish, signal },
) => {
  const isEverywhere = /[?&]region=\*(?:&|$)/.test(path);
  // The agent answers a query for all regions by sending a second one to itself.
  const weight = isEverywhere ? 2 : 1;
  let [last, shown, failures, hasHurried]: [Reading | undefined, Answer, number, boolean] = [
    undefined,
    { views: [] },
    0,
    false,
  ];
  let owed = 0;
  while (!signal.aborted) {
    const waits: boolean = mode === "live" && last !== undefined && waiting.take("", weight);
    if (mode === "live" && last && !waits) await pause(CROWDED_PAUSE_MS);
    const [startMs, more] = [Date.now(), `${path.includes("?") ? "&" : "?"}${last?.cursor}&wait=${WAIT}`];
    const response = await channel.read({ method: "GET", path: waits ? path + more : path, token }, signal);
    if (waits) waiting.release("", weight);
    const read: Result<Reading> = response.ok ? readingOf(response.value, isEverywhere, isMap) : response;
    if (!read.ok) {
      const isCrowded = read.failure.code === "too_many";
      if (!isCrowded) publish((shown = outdated(shown, read.failure)));
      last = undefined;
      await pause(
        read.failure.code === "denied" ? PERIOD_MS : Math.min(RETRY_MS_MAX, (isCrowded ? 2000 : 500) * ++failures),
      );
      continue;
    }
    const isSame: boolean = read.value.body === last?.body;
    const ignoresIndex = waits && read.value.cursor === last?.cursor && Date.now() - startMs < ANSWER_PAUSE_MS;
    // The first answer is free, so that opening a page does not delay its first change.
    if (last) owed += read.value.body.length + weight * REQUEST_CHARACTERS;
    [last, failures] = [read.value, 0];
    if (!isSame) publish((shown = { views: last.views }));
    if (mode === "once") return;
    // The index of a list also rises when other rows of its table change. After a pause, the next query would find a
    // new index again, and would never get to wait.
    hasHurried = waits && isSame && !hasHurried;
    if (mode === "periodic" || ignoresIndex) await pause(PERIOD_MS);
    else if (hasHurried) continue;
    else await allowance.pay(owed, signal);
    owed = 0;
  }
};

function readingOf(response: Response, isEverywhere: boolean, isMap: boolean): Result<Reading> {
  const { status, headers, body } = response;
  // With the index 0, a query would not wait.
  const cursor = `index=${Number(headers.get("x-nomad-index")) || 1}`;
  if (status === 404) return ok({ views: [currentView([])], cursor, body });
  // Autopilot reports an unhealthy region with status 429 and its usual answer.
  if (status >= 300 && !headers.get("content-type")?.startsWith("application/json"))
    return { ok: false, failure: refusalOf(response) };
  const data: unknown = JSON.parse(body);
  if (!isEverywhere) {
    const views = [currentView(chunksOf(isMap ? Object.values(data ?? {}) : data))];
    return ok({ views, cursor: Array.isArray(data) ? `${cursor}&known_rows=${data.length}` : cursor, body });
  }
  const { Indexes, Regions } = data as AllRegionsJson;
  const views = Regions.map((each) => ({
    region: each.Region,
    status: each.Status,
    error: each.Error,
    isTruncated: each.IsTruncated,
    timeMs: Date.now() - (each.Age ?? 0) / 1e6,
    chunks: chunksOf(each.Data),
  }));
  return ok({ views, cursor: `indexes=${Indexes}`, body });
}

function chunksOf(data: unknown): string[] {
  const rows: unknown[] = Array.isArray(data) ? data : data === null ? [] : [data];
  return [...slicesOf(rows, ROWS_PER_CHUNK)].map((slice) => JSON.stringify(slice));
}

/** Keeps the earlier data and marks it as old, unless the caller may no longer see it. */
function outdated({ views }: Answer, failure: Failure): Answer {
  if (failure.code === "denied") return { views: [], failure };
  const aged = (view: View): View =>
    view.status === "current" ? { ...view, status: "last-known", error: failure.message, timeMs: Date.now() } : view;
  return { views: views.map(aged), failure };
}
