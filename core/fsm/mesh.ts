import { err, ok, type Result } from "#core/base";
import { MeshAuthority, MeshCopy, MeshSubject, type StoredMeshEntry } from "#core/model";
import {
  checkEntryChange,
  Entries,
  type EntryChange,
  parseEntry,
  parseEntryKind,
  referencesOf,
  type SourceChange,
  withSource,
} from "#core/native-mesh";
import { bool, type InferFields, int, list, ref, struct, text } from "#core/schema";
import type { Store } from "#core/store";
import type { Applying, Outcome } from "./outcome.ts";

/** The limits of the configuration entries in one namespace: their number, and their total length in characters. */
const ENTRIES_MAX = 5_000;
const TOTAL_LENGTH_MAX = 8 * 1024 * 1024;
/** The maximum total length of the copies from other regions, in characters. */
const COPIES_LENGTH_MAX = 32 * 1024 * 1024;

/** `checkIndex` is the modify index that the entry must have. With 0, the entry must not exist. */
const putFields = { namespace: text(1), json: text(2), checkIndex: int(3, { nullable: true }) };
const deleteFields = { namespace: text(1), kind: text(2), name: text(3), checkIndex: int(4, { nullable: true }) };
const sourceFields = { namespace: text(1), destination: text(2), source: text(3), json: text(4), mayReplace: bool(5) };
const copiesFields = {
  put: list(
    1,
    ref.of(() => MeshCopy),
  ),
  remove: list(
    2,
    ref.of(() => MeshSubject),
  ),
};

export const meshCommandTypes = {
  meshEntryPut: { number: 385, payload: struct("MeshEntryPut", putFields) },
  meshEntryDelete: { number: 386, payload: struct("MeshEntryDelete", deleteFields) },
  meshIntentionChange: { number: 387, payload: struct("MeshIntentionChange", sourceFields) },
  meshAuthorityPut: { number: 388, payload: MeshAuthority },
  meshCopiesChange: { number: 410, payload: struct("MeshCopiesChange", copiesFields) },
} as const;

export const meshRules = {
  meshEntryPut: putEntry,
  meshEntryDelete: deleteEntry,
  meshIntentionChange: changeIntention,
  meshAuthorityPut: putAuthority,
  meshCopiesChange: changeCopies,
};

function putEntry(applying: Applying, { namespace, json, checkIndex }: InferFields<typeof putFields>): Result<Outcome> {
  const entry = parseEntry(json, namespace);
  if (!entry.ok) return entry;
  return changeEntry(
    applying,
    { namespace, kind: entry.value.Kind, name: entry.value.Name, entry: entry.value },
    checkIndex,
  );
}

function deleteEntry(applying: Applying, { checkIndex, ...named }: InferFields<typeof deleteFields>): Result<Outcome> {
  const kind = parseEntryKind(named.kind);
  return kind.ok ? changeEntry(applying, { ...named, kind: kind.value, entry: undefined }, checkIndex) : kind;
}

function changeIntention(applying: Applying, change: SourceChange): Result<Outcome> {
  const { namespace, destination: name } = change;
  const entry = withSource(new Entries(applying.store, namespace), change);
  if (!entry.ok) return entry;
  if (!entry.value) return deleteEntry(applying, { namespace, kind: "service-intentions", name, checkIndex: null });
  return putEntry(applying, { namespace, json: JSON.stringify(entry.value), checkIndex: null });
}

function changeEntry({ store, index }: Applying, change: EntryChange, checkIndex: number | null): Result<Outcome> {
  const { namespace, kind, name, entry } = change;
  if (namespace !== "default" && !store.namespaces.get(namespace))
    return err("bad_request", `the namespace ${JSON.stringify(namespace)} does not exist`, {
      hint: "`drover namespace list` shows those that do",
    });
  const known = store.mesh.entry(namespace, kind, name);
  if (checkIndex !== null && checkIndex !== (known?.modifyIndex ?? 0))
    return err("conflict", `the modify index of ${kind}/${name} is ${known?.modifyIndex ?? 0}, not ${checkIndex}`, {
      hint: "somebody has changed the entry; read it again",
    });
  if (!entry && !known)
    return err("not_found", `the entry ${kind}/${name} does not exist`, {
      hint: "`drover config list` shows all entries",
    });
  const checked = checkEntryChange(store, change);
  if (!checked.ok) return checked;
  if (entry) {
    const content = { json: JSON.stringify(entry), references: referencesOf(entry) };
    return storeEntry(
      store,
      { namespace, kind, name, ...content, createIndex: known?.createIndex ?? index, modifyIndex: index },
      known,
    );
  }
  if (known) store.mesh.delete(known);
  return ok({});
}

function storeEntry({ mesh }: Store, row: StoredMeshEntry, known: StoredMeshEntry | undefined): Result<Outcome> {
  const { count, length } = mesh.usageOf(row.namespace);
  if ((!known && count >= ENTRIES_MAX) || length - (known?.json.length ?? 0) + row.json.length > TOTAL_LENGTH_MAX)
    return err(
      "too_large",
      `a namespace may have at most ${ENTRIES_MAX} entries with ${TOTAL_LENGTH_MAX} characters together`,
      {
        hint: "delete entries that are no longer needed",
      },
    );
  if (known?.json !== row.json) mesh.put(row);
  return ok({});
}

/** Replaces the certificate authority. The payload must carry the current modify index, or 0 if there is none yet. */
function putAuthority({ store, index }: Applying, authority: MeshAuthority): Result<Outcome> {
  if (authority.modifyIndex !== (store.mesh.authority.row?.modifyIndex ?? 0))
    return err("conflict", "the certificate authority has changed in the meantime", { hint: "try again" });
  store.mesh.authority.put({ ...authority, modifyIndex: index });
  return ok({});
}

/**
 * Stores and removes copies. At the size limit, only lists of instances are dropped, because all calls between regions
 * need the other copies.
 */
function changeCopies({ store }: Applying, { put, remove }: InferFields<typeof copiesFields>): Result<Outcome> {
  const { copies } = store.mesh;
  for (const subject of remove ?? []) copies.delete(subject);
  for (const copy of put ?? []) {
    const growth = copy.json.length - (copies.get(copy.subject)?.json.length ?? 0);
    const fits = copy.subject.topic !== "endpoints" || growth <= 0 || copies.length + growth <= COPIES_LENGTH_MAX;
    const problem = "this region knows too many instances of other regions; call them through mesh gateways";
    copies.put(fits ? copy : { ...copy, json: "[]", problem });
  }
  return ok({});
}
