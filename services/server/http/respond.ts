import { Readable } from "node:stream";
import { promisify } from "node:util";
import { createGzip, gzip } from "node:zlib";
import { indentedParts, indentJson } from "#core/wire";
import type { YieldQueue } from "./json-list.ts";
import type { Reply } from "./reply.ts";

const TEXT = "text/plain; charset=utf-8";
const HTML = "text/html; charset=utf-8";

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
  readonly yieldQueue: YieldQueue;
}

/** The approximate length of the parts in which a long list is sent. */
const PART_LENGTH = 64 * 1024;
/** The gzip level for long lists. They are repetitive, so the fastest level already makes them small. */
const LONG_LIST_LEVEL = 1;

/** Compresses in another thread, because 50 MB take about 1 s. */
const compressed = promisify<Buffer, Buffer>(gzip);

export function respond(reply: Reply, options: RespondOptions): Promise<Outgoing> | Outgoing {
  const common = { Vary: "Accept-Encoding", ...options.extraHeaders, ...reply.headers };
  if (reply.kind === "stream")
    return { status: 200, headers: { ...common, "Content-Type": reply.contentType }, body: reply.chunks };
  if (reply.kind === "list") return respondList(reply, common, options);
  if (reply.kind === "empty") return { status: reply.status, headers: common, body: Buffer.alloc(0) };
  if (reply.kind === "json" && options.pretty && reply.json.length > PART_LENGTH)
    return { ...inParts(joined(indentedParts(reply.json), ["\n"]), common, options), status: reply.status ?? 200 };
  const contentType = reply.kind === "json" ? "application/json" : reply.kind === "html" ? HTML : TEXT;
  const headers = { "Content-Type": contentType, ...common, ...(options.gzip && { "Content-Encoding": "gzip" }) };
  const status = reply.status ?? 200;
  if (!reply.bodies && !options.gzip) return { status, headers, body: bytesOf(reply, options) };
  const form = `${options.pretty} ${options.gzip}`;
  const bytes = reply.bodies?.get(form) ?? encoded(bytesOf(reply, options), options);
  reply.bodies?.set(form, bytes);
  return bytes.then((body) => ({ status, headers, body }));
}

/** The body must not stay a string, because Node.js would then write the headers as UTF-8 too, not byte by byte. */
function bytesOf(reply: Exclude<Reply, { kind: "stream" | "empty" | "list" }>, { pretty }: RespondOptions): Buffer {
  return Buffer.from(reply.kind !== "json" ? reply.text : pretty ? `${indentJson(reply.json)}\n` : reply.json);
}

function encoded(bytes: Buffer, options: RespondOptions): Promise<Buffer> {
  return options.gzip ? compressed(bytes) : Promise.resolve(bytes);
}

/**
 * Sends a short list as one string, and a long one in parts, because joining or converting 100 MB at once would block
 * the event loop.
 */
function respondList(
  { items, bodies }: Extract<Reply, { kind: "list" }>,
  headers: Readonly<Record<string, string>>,
  options: RespondOptions,
): Promise<Outgoing> | Outgoing {
  const parts = partsOf(items, options.pretty);
  const first = parts.next().value ?? "";
  const second = parts.next();
  // A pretty list is already indented, so it is passed on with `pretty: false`. It must then bypass the cache in
  // `bodies`, where it would be stored as the unindented form.
  const short = { kind: "json", json: first, headers, bodies: options.pretty ? undefined : bodies } as const;
  if (second.done) return respond(short, { ...options, pretty: false });
  return inParts(joined([first, second.value], parts), headers, options);
}

/** Sends JSON whose parts are only produced when the caller is ready for them. */
function inParts(
  parts: Iterator<string>,
  headers: Readonly<Record<string, string>>,
  options: RespondOptions,
): Outgoing {
  const body = Readable.from(options.yieldQueue.paced(parts), { objectMode: false });
  const common = { "Content-Type": "application/json", ...headers };
  if (!options.gzip) return { status: 200, headers: common, body };
  return {
    status: 200,
    headers: { ...common, "Content-Encoding": "gzip" },
    body: body.pipe(createGzip({ level: LONG_LIST_LEVEL })),
  };
}

function* joined(first: Iterable<string>, rest: Iterable<string>): Generator<string> {
  yield* first;
  yield* rest;
}

/** Returns the JSON of a list in parts. Each item is indented separately. */
function* partsOf(items: readonly string[], pretty: boolean): Generator<string, undefined> {
  const [separator, end] = pretty && items.length > 0 ? [",\n    ", "\n]\n"] : [",", pretty ? "]\n" : "]"];
  let part = pretty && items.length > 0 ? "[\n    " : "[";
  for (const [at, item] of items.entries()) {
    if (at > 0) part += separator;
    for (const piece of pretty ? indentedParts(item, "    ", 1) : [item]) {
      part += piece;
      if (part.length < PART_LENGTH) continue;
      yield part;
      part = "";
    }
  }
  yield part + end;
}
