import { permissionDenied } from "#core/acl";
import { type AllRegionsAnswer, parseUnsigned, type RegionView } from "#core/api";
import { err, noLeader, ok, type Result } from "#core/base";
import { parseDuration } from "#core/values";
import type { Credentials } from "../access/authenticator.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, type Reply, text } from "../reply.ts";
import { type ApiRequest, REQUEST_ID_HEADER } from "../request.ts";
import { askRegion, type RegionAnswer } from "./ask.ts";

const DEFAULT_DEADLINE_MS = 3000;
const DEADLINE_MS_MAX = 60_000;
/** The time limit for reading this server's own state, which is the fallback if its leader does not answer. */
const OWN_STATE_MS = 1000;
/** The interval at which a region is polled if it cannot hold a blocking query, because it is away or refuses it. */
const PROBE_MS = 2000;
export const NS_PER_MS = 1_000_000;

const LOCAL_ONLY = permissionDenied("the token is valid only in the region that issued it; use a global token");

/** One region's part of the combined answer. `chunks` contain the JSON of its data. */
export interface Part extends Omit<RegionView, "data"> {
  readonly chunks: readonly Buffer[];
  readonly nextToken: string;
}

/** The result of asking a region. A region that is away has neither a part nor a refusal. */
export interface Outcome {
  readonly region: string;
  readonly part?: Part;
  readonly refusal?: Reply;
  readonly error: string;
}

/** The part of a request that concerns one region. */
export interface Question {
  readonly region: string;
  readonly url: string;
  readonly nextToken: string;
  /** The request with the permissions that its caller has now. */
  readonly request: ApiRequest;
}

/** The values of the parameters `indexes` and `next_token`, which hold one entry for each region. */
type Cursor = ReadonlyMap<string, string>;
type Query = Readonly<Record<string, string>>;

interface Terms {
  readonly url: string;
  readonly token: string;
  readonly deadlineMs: number;
  /** The parameter `indexes` holds the result of `markOf` for each region in the previous answer. */
  readonly marks: Cursor;
  /** The token of the next page in each region. It comes from the parameter `next_token`. */
  readonly pages: Cursor;
}

export function withoutData(region: string, status: Part["status"], error = ""): Part {
  return {
    region,
    status,
    error,
    index: 0,
    ageNs: null,
    isTruncated: false,
    chunks: [Buffer.from("null")],
    nextToken: "",
  };
}

/** Sends one request to all regions. Each of them checks the token itself. */
export class Survey {
  readonly #request: ApiRequest;
  readonly #terms: Terms;
  readonly #ports: HttpPorts;

  private constructor(request: ApiRequest, terms: Terms, ports: HttpPorts) {
    this.#request = request;
    this.#terms = terms;
    this.#ports = ports;
  }

  static of(request: ApiRequest, url: string, { token }: Credentials, ports: HttpPorts): Result<Survey> {
    const [marks, pages, deadline] = [
      cursorIn(request, "indexes"),
      cursorIn(request, "next_token"),
      deadlineOf(request),
    ];
    if (!marks.ok) return marks;
    if (!pages.ok) return pages;
    if (!deadline.ok) return deadline;
    const terms = { url, token, deadlineMs: deadline.value, marks: marks.value, pages: pages.value };
    return ok(new Survey(request, terms, ports));
  }

  /** Whether the request waits for a change. It does not if regions have joined or left since the previous answer. */
  get isBlocking(): boolean {
    const [{ marks }, regions] = [this.#terms, this.#regions];
    return marks.size > 0 && marks.size === regions.length && regions.every((region) => marks.has(region));
  }

  pageOf(region: string): string {
    return this.#terms.pages.get(region) ?? "";
  }

  /** Returns the URL that is sent to a region, without the parameters that only say how to wait for the answer. */
  urlOf(region: string, more: Query = {}): string {
    const [path = ""] = this.#terms.url.split("?", 1);
    const query = new URLSearchParams(this.#terms.url.slice(path.length));
    for (const name of ["index", "indexes", "wait", "deadline", "pretty"]) query.delete(name);
    for (const [name, value] of Object.entries({ next_token: this.pageOf(region), ...more })) query.set(name, value);
    query.sort();
    return `${path}?${query.toString()}`;
  }

  askAll(): Promise<Outcome[]> {
    return Promise.all(this.#regions.map((region) => this.#ask(region, {}, this.#terms.deadlineMs)));
  }

  /** Reads the state of this server, for when the leader of its own region does not answer. */
  async askThisServer(): Promise<Part | undefined> {
    return (await this.#ask(this.#ports.region, { stale: "true" }, OWN_STATE_MS)).part;
  }

  /** Resolves when a region has changed, gone away or returned, or when the waiting time is over. */
  async awaitChange(): Promise<void> {
    const { cancellation, options } = this.#request;
    const { signal } = cancellation;
    if (signal.aborted) return;
    const watches = this.#regions.map((region) => ({ region, ended: new AbortController() }));
    const end = (): void => watches.forEach(({ ended }) => ended.abort());
    const timer = this.#ports.timers.after(options.waitMs, end);
    signal.addEventListener("abort", end);
    await Promise.all(watches.map(({ region, ended }) => this.#watch(region, ended.signal).finally(end)));
    signal.removeEventListener("abort", end);
    timer.cancel();
  }

  cursorsAfter(outcomes: readonly Outcome[], parts: readonly Part[]): Omit<AllRegionsAnswer, "regions"> {
    return {
      indexes: cursorText(outcomes.map((outcome) => [outcome.region, markOf(outcome)])),
      nextToken: cursorText(parts.filter(({ nextToken }) => nextToken).map((part) => [part.region, part.nextToken])),
    };
  }

  /** The regions to ask. After the first page, these are only the regions that have more rows. */
  get #regions(): readonly string[] {
    const { pages } = this.#terms;
    return this.#ports.agent.regions().filter((region) => pages.size === 0 || pages.has(region));
  }

  async #watch(region: string, signal: AbortSignal): Promise<void> {
    const { marks, deadlineMs } = this.#terms;
    const { waitMs } = this.#request.options;
    const mark = marks.get(region) ?? "";
    const index = parseUnsigned(mark);
    // One row is enough, because the index of a list does not depend on the size of the page.
    const query = { per_page: "1", ...(index !== undefined && { index: String(Math.max(1, index)) }) };
    if (index === undefined) await this.#pause(signal);
    while (!signal.aborted) {
      const outcome = await this.#ask(region, query, deadlineMs + (index === undefined ? 0 : waitMs), signal);
      const isChanged = markOf(outcome) !== mark;
      // Pause after a refusal too. A region may refuse blocking queries but answer plain ones, and the caller would
      // then repeat its request in a tight loop.
      if (!isChanged || outcome.refusal) await this.#pause(signal);
      if (isChanged) return;
    }
  }

  #pause(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        signal.removeEventListener("abort", done);
        resolve();
      };
      const timer = this.#ports.timers.after(signal.aborted ? 0 : PROBE_MS, done);
      signal.addEventListener("abort", done);
    });
  }

  /**
   * Asks one region. `watch` is given while waiting for a change. Such answers are dropped at once, so they do not
   * count against the memory of the request.
   */
  async #ask(region: string, query: Query, timeoutMs: number, watch?: AbortSignal): Promise<Outcome> {
    const ports = this.#ports;
    const { address, body, nodeCredentials, requestId, memory, cancellation } = this.#request;
    const { signal } = cancellation;
    if (region !== ports.region && !isValidEverywhere(this.#request, ports))
      return { region, refusal: failed(LOCAL_ONLY), error: `${LOCAL_ONLY.message}: ${LOCAL_ONLY.hint}` };
    const headers = {
      "x-nomad-token": this.#terms.token,
      [REQUEST_ID_HEADER]: requestId,
      ...(nodeCredentials !== undefined && { "x-drover-node": nodeCredentials }),
    };
    const question = { url: this.urlOf(region, query), headers, body: body || undefined, address, timeoutMs };
    const answer = await askRegion(region, { ...question, ...(watch ? { signal: watch } : { signal, memory }) }, ports);
    if (answer.ok) return outcomeOf(region, answer.value);
    const { code, message, hint } = answer.failure;
    const isTooLong = code === "too_large" || code === "too_many";
    return isTooLong
      ? { region, refusal: failed(answer.failure), error: `${message}: ${hint}` }
      : { region, error: message };
  }
}

/**
 * Whether other regions can accept the caller. Local tokens and the credentials of tasks and nodes are valid only here,
 * and are never sent to other regions.
 */
function isValidEverywhere({ caller }: ApiRequest, { state }: HttpPorts): boolean {
  if (caller.kind === "token") return state.store().tokens.get(caller.accessorId)?.global === true;
  return caller.kind === "anonymous" || caller.kind === "unchecked";
}

function outcomeOf(region: string, { status, headers, chunks }: RegionAnswer): Outcome {
  const header = (name: string): string => headers[name]?.toString() ?? "";
  if (status === 200 || status === 404) {
    const part = {
      ...withoutData(region, "current"),
      ...(status === 200 && { chunks }),
      index: parseUnsigned(header("x-nomad-index")) ?? 0,
      ageNs: (parseUnsigned(header("x-nomad-lastcontact")) ?? 0) * NS_PER_MS,
      nextToken: Buffer.from(header("x-nomad-nexttoken"), "latin1").toString(),
    };
    return { region, part, error: "" };
  }
  const [message, hint] = [Buffer.concat(chunks).toString(), header("x-drover-hint")];
  if (status === 503 || message === noLeader.failure.message) return { region, error: message };
  const refusal = text(message, status, hint === "" ? undefined : { "X-Drover-Hint": hint });
  return { region, refusal, error: hint === "" ? message : `${message}: ${hint}` };
}

/** Returns a value that changes whenever a waiting caller should get a new answer. */
function markOf({ part, refusal }: Outcome): string {
  return part ? String(part.index) : refusal ? "refused" : "away";
}

function cursorText(entries: [region: string, value: string][]): string {
  return Buffer.from(new URLSearchParams(entries).toString()).toString("base64url");
}

function cursorIn({ query }: ApiRequest, field: string): Result<Cursor> {
  const sent = query(field) ?? "";
  const entries = [...new URLSearchParams(Buffer.from(sent, "base64url").toString())];
  if (cursorText(entries) === sent) return ok(new Map(entries));
  return err("bad_request", `${field} does not come from an answer of all regions`, {
    field,
    hint: "send the value of Indexes as indexes, and that of NextToken as next_token",
  });
}

function deadlineOf({ query }: ApiRequest): Result<number> {
  const sent = query("deadline");
  if (!sent) return ok(DEFAULT_DEADLINE_MS);
  const parsed = parseDuration(sent);
  if (typeof parsed === "number" && parsed > 0) return ok(Math.min(Math.ceil(parsed / NS_PER_MS), DEADLINE_MS_MAX));
  return err("bad_request", "Invalid deadline", { field: "deadline", hint: "give a duration such as 500ms or 10s" });
}
