import { Readable } from "node:stream";
import { promisify } from "node:util";
import { createGzip, gzip } from "node:zlib";
import { indentJson } from "#core/wire";
import type { Reply } from "./reply.ts";

const TEXT = "text/plain; charset=utf-8";

/** A reply in the form in which it is sent. */
export interface Outgoing {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | AsyncIterable<Uint8Array | string>;
}

export interface RespondOptions {
  readonly pretty: boolean;
  readonly gzip: boolean;
  readonly extraHeaders: Readonly<Record<string, string>>;
}

/** The approximate length of the parts in which a long list is sent. */
const PART_LENGTH = 64 * 1024;
/** The gzip level for long lists. They are repetitive, so the fastest level already makes them small. */
const LONG_LIST_LEVEL = 1;

/** Compresses in another thread, because 50 MB take about 1 s. */
const compressed = promisify<Buffer, Buffer>(gzip);

export async function respond(reply: Reply, options: RespondOptions): Promise<Outgoing> {
  const common = { Vary: "Accept-Encoding", ...options.extraHeaders, ...reply.headers };
  if (reply.kind === "stream")
    return { status: 200, headers: { ...common, "Content-Type": reply.contentType }, body: reply.chunks };
  if (reply.kind === "list") return respondList(reply.items, common, options);
  if (reply.kind === "empty") return { status: reply.status, headers: common, body: Buffer.alloc(0) };
  const [contentType, text] = content(reply, options.pretty);
  const headers = { "Content-Type": contentType, ...common };
  const body = Buffer.from(text);
  if (!options.gzip) return { status: reply.status ?? 200, headers, body };
  return {
    status: reply.status ?? 200,
    headers: { ...headers, "Content-Encoding": "gzip" },
    body: await compressed(body),
  };
}

/**
 * Sends a short list as one string, and a long one in parts, because joining or converting 100 MB at once would block
 * the event loop.
 */
function respondList(
  items: readonly string[],
  headers: Readonly<Record<string, string>>,
  options: RespondOptions,
): Promise<Outgoing> | Outgoing {
  const parts = partsOf(items, options.pretty);
  const first = parts.next().value ?? "";
  const second = parts.next();
  if (second.done) return respond({ kind: "json", json: first, headers }, { ...options, pretty: false });
  const body = Readable.from(joined([first, second.value], parts), { objectMode: false });
  const common = { "Content-Type": "application/json", ...headers };
  if (!options.gzip) return { status: 200, headers: common, body };
  return {
    status: 200,
    headers: { ...common, "Content-Encoding": "gzip" },
    body: body.pipe(createGzip({ level: LONG_LIST_LEVEL })),
  };
}

function* joined(first: readonly string[], rest: Iterable<string>): Generator<string> {
  yield* first;
  yield* rest;
}

/** Returns the JSON of a list in parts. Each item is indented separately. */
function* partsOf(items: readonly string[], pretty: boolean): Generator<string, undefined> {
  const [separator, end] = pretty && items.length > 0 ? [",\n    ", "\n]\n"] : [",", pretty ? "]\n" : "]"];
  let part = pretty && items.length > 0 ? "[\n    " : "[";
  for (const [at, item] of items.entries()) {
    part += (at === 0 ? "" : separator) + (pretty ? indentJson(item).replaceAll("\n", "\n    ") : item);
    if (part.length < PART_LENGTH) continue;
    yield part;
    part = "";
  }
  yield part + end;
}

function content(
  reply: Exclude<Reply, { kind: "stream" | "empty" | "list" }>,
  pretty: boolean,
): [contentType: string, text: string] {
  if (reply.kind === "json") return ["application/json", pretty ? `${indentJson(reply.json)}\n` : reply.json];
  return [reply.kind === "html" ? "text/html; charset=utf-8" : TEXT, reply.text];
}
