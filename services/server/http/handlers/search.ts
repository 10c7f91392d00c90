import { lacking } from "#core/acl";
import { err, failure, ok, type Result } from "#core/base";
import { struct, text as textField } from "#core/schema";
import { SLICE_MS } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { indexHeaders } from "../read.ts";
import { failed, json, type Reply } from "../reply.ts";
import { ALL_NAMESPACES, type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";
import { type Candidate, type SearchContext, searchContexts } from "./search-contexts.ts";

const PREFIX_MATCHES_MAX = 20;
const UUID_PREFIX = /^[0-9a-f-]{0,36}$/;

export const SearchBody = struct("SearchRequest", { prefix: textField(1), text: textField(2), context: textField(3) });

type Contexts = readonly (readonly [name: string, context: SearchContext])[];

/** One search. Objects that the caller may not see count neither as matches nor towards any limit (CVE-2023-3300). */
class Search {
  readonly #request: ApiRequest;
  readonly #ports: HttpPorts;
  readonly #matches = new Map<string, unknown[] | null>();
  readonly #truncations = new Map<string, boolean>();
  #index = 1;

  constructor(request: ApiRequest, ports: HttpPorts) {
    this.#request = request;
    this.#ports = ports;
  }

  async byPrefix(contexts: Contexts, prefix: string): Promise<Reply> {
    for (const [name, context] of contexts) {
      if (context.hasUuids && !UUID_PREFIX.test(prefix)) continue;
      this.#matches.set(name, null);
      await this.#walk(name, context, prefix, ({ id }) => this.#add(name, id, PREFIX_MATCHES_MAX));
    }
    return this.#reply();
  }

  async fuzzy(contexts: Contexts, text: string): Promise<Reply> {
    for (const [name, context] of contexts) {
      if (context.hasNames) await this.#byName(name, context, text.toLowerCase());
      else {
        this.#matches.set(name, []);
        await this.#walk(name, context, text, ({ id }) => this.#add(name, { ID: id }, PREFIX_MATCHES_MAX));
      }
    }
    return this.#reply();
  }

  #byName(name: string, context: SearchContext, wanted: string): Promise<void> {
    const { limit_results: resultsMax = 100, limit_query: examinedMax = Infinity } = this.#ports.search;
    let examined = 0;
    return this.#walk(name, context, "", (candidate) => {
      if (++examined > examinedMax) return false;
      for (const term of candidate.terms?.(this.#request.caller.permissions) ?? []) {
        if (!term.text.toLowerCase().includes(wanted)) continue;
        if (!this.#add(term.list ?? name, { ID: term.text, Scope: term.scope }, resultsMax)) return false;
      }
      return true;
    });
  }

  /** Adds a match to a list. Returns false if the list is full. */
  #add(list: string, match: unknown, lengthMax: number): boolean {
    const matches = this.#matches.get(list) ?? [];
    if (matches.length >= lengthMax) return false;
    matches.push(match);
    this.#matches.set(list, matches);
    return true;
  }

  /** Passes the visible objects with a prefix to `take`, until it returns false. */
  async #walk(
    name: string,
    context: SearchContext,
    prefix: string,
    take: (candidate: Candidate) => boolean,
  ): Promise<void> {
    const store = this.#ports.state.store();
    this.#truncations.set(name, false);
    this.#index = Math.max(this.#index, this.#indexOf(context));
    // UUIDs are indexed by whole bytes, so a prefix with an odd number of digits is looked up without its last digit.
    const start =
      context.hasUuids && prefix.replaceAll("-", "").length % 2 === 1 ? prefix.replace(/[^-]-*$/, "") : prefix;
    const held = store.hold();
    try {
      let endMs = performance.now() + SLICE_MS;
      for (const candidate of context.candidates(store, start, this.#request.namespace)) {
        const hasPrefix = prefix === "" || candidate.id.startsWith(prefix);
        if (hasPrefix && this.#isVisible(context, candidate) && !take(candidate))
          return void this.#truncations.set(name, true);
        if (performance.now() < endMs) continue;
        await this.#ports.yieldQueue.next();
        if (this.#request.cancellation.isCancelled) return;
        endMs = performance.now() + SLICE_MS;
      }
    } finally {
      held[Symbol.dispose]();
    }
  }

  #isVisible({ isOpen, isVisible }: SearchContext, candidate: Candidate): boolean {
    const { namespace: wanted, caller } = this.#request;
    const { namespace = wanted } = candidate;
    if (wanted !== ALL_NAMESPACES && namespace !== wanted) return false;
    return isOpen(caller.permissions, namespace) && isVisible?.(caller.permissions, candidate) !== false;
  }

  #indexOf({ table, isOpen }: SearchContext): number {
    if (table === undefined) return 0;
    const [store, { permissions }] = [this.#ports.state.store(), this.#request.caller];
    if (permissions.isManagement) return store.tableIndex(table);
    return this.#ports.namespaceIndexes.latest(store, [table], (namespace) => isOpen(permissions, namespace));
  }

  #reply(): Reply {
    const { knownLeader, lastContactMs } = this.#ports.state.contact();
    const found = { Matches: Object.fromEntries(this.#matches), Truncations: Object.fromEntries(this.#truncations) };
    const body = {
      ...found,
      Index: this.#index,
      KnownLeader: knownLeader,
      LastContact: lastContactMs * 1_000_000,
      NextToken: "",
    };
    return json(JSON.stringify(body), indexHeaders(this.#index, this.#ports));
  }
}

/** Returns the contexts to search. `all` stands for every context in which the caller may search. */
function contextsOf(wanted: string, { caller, namespace }: ApiRequest): Result<Contexts> {
  const named = [...searchContexts].filter(([name]) => wanted === "all" || wanted === name);
  if (named.length === 0) {
    const known = [...searchContexts.keys()].join(" ");
    return err("invalid", `context must be one of [${known}] or 'all' for all contexts; got ${JSON.stringify(wanted)}`);
  }
  const open = named.filter(([, { isOpen }]) => isOpen(caller.permissions, namespace));
  return open.length > 0 ? ok(open) : { ok: false, failure: lacking(caller, `the permission to list ${wanted}`) };
}

const byPrefix: Handler = (request, ports) => {
  const body = decodeBody(SearchBody, request.body);
  if (!body.ok) return failed(body.failure);
  const contexts = contextsOf(body.value.context, request);
  return contexts.ok
    ? new Search(request, ports).byPrefix(contexts.value, body.value.prefix)
    : failed(contexts.failure);
};

const fuzzy: Handler = (request, ports) => {
  const body = decodeBody(SearchBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { context, text } = body.value;
  const contexts = contextsOf(context, request);
  if (!contexts.ok) return failed(contexts.failure);
  const { fuzzy_enabled: isEnabled = true, min_term_length: lengthMin = 2 } = ports.search;
  if (!isEnabled)
    return failed(
      failure("invalid", "fuzzy search is not enabled", { hint: "set server.search.fuzzy_enabled = true" }),
    );
  if (text.length < lengthMin)
    return failed(
      failure("invalid", `fuzzy search query must be at least ${lengthMin} characters, got ${text.length}`),
    );
  return new Search(request, ports).fuzzy(contexts.value, text);
};

export const searchHandlers = { "search.prefix": byPrefix, "search.fuzzy": fuzzy } satisfies Partial<Handlers>;
