import { ExactNumber, type Random } from "#core/base";
import type { Answer } from "../data/snapshot.ts";
import type { Cryptography } from "../session/host.ts";
import { GoMap, JsonNumber, List, type Value } from "../values/value.ts";

export interface WorldTools {
  readonly nowMs: number;
  readonly random: Random;
  /** The operations that create the certificates of the service mesh. Without them, `caRoots` and `caLeaf` fail. */
  readonly cryptography: Cryptography | undefined;
}

export const found = (value: Value, secrets: readonly string[] = []): Answer => ({ kind: "value", value, secrets });
export const refused = (message: string): Answer => ({ kind: "error", message });
export const absent: Answer = { kind: "absent" };

/** The answer to a request that the server does not support. */
export const unsupported: Answer = refused("Unexpected response code: 404 ()");

export function listAnswer(items: readonly Value[], element: string): Answer {
  return found(new List(items, element));
}

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json } | ExactNumber;
export type JsonObject = Readonly<Record<string, Json>>;

/** Converts JSON from a server. Numbers keep the digits with which they were written. */
export function valueOfJson(json: Json): Value {
  if (json === null || typeof json === "string" || typeof json === "boolean") return json;
  if (typeof json === "number") return new JsonNumber(String(json));
  if (json instanceof ExactNumber) return new JsonNumber(json.literal);
  if (Array.isArray(json)) return new List(json.map((item: Json) => valueOfJson(item)));
  const made = new GoMap();
  for (const [key, value] of Object.entries(json as JsonObject)) made.entries.set(key, valueOfJson(value));
  return made;
}
