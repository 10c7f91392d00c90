import { err, ok, type Result } from "#core/base";
import { callJson, callVoid, parseAnswer, part, requestOf } from "./call.ts";
import type { BlockingQuery } from "./blocking-query.ts";
import type { Transport } from "./transport.ts";

/** Any configuration entry, with the field names of Consul's API. */
export interface ConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
  readonly ModifyIndex?: number;
  readonly CreateIndex?: number;
  readonly [field: string]: unknown;
}

export interface ResolverSubset {
  readonly Filter?: string;
  readonly OnlyPassing?: boolean;
}

export interface ServiceResolver extends ConfigEntry {
  readonly Kind: "service-resolver";
  readonly DefaultSubset?: string;
  readonly Subsets?: Readonly<Record<string, ResolverSubset>> | null;
  readonly Redirect?: unknown;
  readonly Failover?: unknown;
}

export interface ServiceSplitter extends ConfigEntry {
  readonly Kind: "service-splitter";
  readonly Splits: readonly { readonly Weight: number; readonly Service?: string; readonly ServiceSubset?: string }[];
}

/** The kinds of entries that only operators may write. */
const operatorKinds = new Set(["proxy-defaults", "ingress-gateway", "terminating-gateway"]);

export function entryQuery(kind: string, name: string): BlockingQuery {
  return { path: `/config/${part(kind)}/${part(name)}`, by: "index", needs: `service:read on ${JSON.stringify(name)}` };
}

/** Reads a configuration entry. Returns null if there is none. */
export function readEntry<T extends ConfigEntry>(
  transport: Transport,
  kind: T["Kind"],
  name: string,
): Promise<Result<T | null>> {
  return callJson(transport, requestOf(entryQuery(kind, name)));
}

/**
 * Writes an entry if nobody has changed it since it was read. `modifyIndex` is the index from that reading, or 0 if
 * there was no entry. If somebody else has written in the meantime, the failure is `conflict`.
 */
export async function writeEntry(transport: Transport, entry: ConfigEntry, modifyIndex: number): Promise<Result<void>> {
  const { CreateIndex: _created, ModifyIndex: _modified, ...body } = entry;
  const request = {
    method: "PUT",
    path: "/config",
    query: { cas: String(modifyIndex) },
    body,
    needs: operatorKinds.has(entry.Kind) ? "operator:write" : `service:write on ${JSON.stringify(entry.Name)}`,
  } as const;
  const answer = await transport.send(request);
  if (!answer.ok) return answer;
  const written = parseAnswer<boolean>(answer.value, request);
  if (!written.ok) return written;
  if (written.value) return ok(undefined);
  return err("conflict", `${entry.Kind}/${entry.Name} was changed by somebody else in the meantime`, {
    hint: "check the entry and repeat the command",
  });
}

/** Deletes an entry unconditionally. Consul honours the parameter `cas` (compare-and-set) only for writes. */
export function deleteEntry(transport: Transport, kind: string, name: string): Promise<Result<void>> {
  return callVoid(transport, {
    method: "DELETE",
    path: `/config/${part(kind)}/${part(name)}`,
    needs: `service:write on ${JSON.stringify(name)}`,
  });
}

/**
 * Deletes an entry if nobody has changed it since it was read, and otherwise fails with `conflict`. Consul has no
 * conditional delete. The entry is therefore overwritten with neutral settings by compare-and-set, read again, and
 * deleted only if it is still neutral.
 */
export async function clearEntry(
  transport: Transport,
  { Kind: kind, Name: name, ModifyIndex: modifyIndex = 0 }: ConfigEntry,
  settings: Readonly<Record<string, unknown>>,
): Promise<Result<void>> {
  const neutral: ConfigEntry = { Kind: kind, Name: name, ...settings };
  const written = await writeEntry(transport, neutral, modifyIndex);
  if (!written.ok) return written;
  const read = await readEntry(transport, kind, name);
  if (!read.ok || read.value === null) return read.ok ? ok(undefined) : read;
  if (settingsIn(read.value) !== settingsIn(neutral))
    return err("conflict", `${kind}/${name} was changed by somebody else in the meantime`);
  return deleteEntry(transport, kind, name);
}

const identityFields = new Set(["Kind", "Name", "Namespace", "CreateIndex", "ModifyIndex"]);

/** Returns the settings of an entry in a comparable form, without the empty fields that Consul adds. */
function settingsIn(entry: ConfigEntry): string {
  const rows = Object.entries(entry).filter(([name, value]) => !identityFields.has(name) && !isEmpty(value));
  return JSON.stringify(rows.toSorted(([left], [right]) => (left < right ? -1 : 1)));
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}
