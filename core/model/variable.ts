/**
 * Declares a variable, which is a set of key-value pairs at a path. It has one form for the API and one for storage.
 */
import {
  any,
  bool,
  bytes,
  type DraftFields,
  durationNs,
  type InferFields,
  instantMs,
  int,
  map,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

const commonFields = {
  namespace: text(1),
  path: text(2),
  createIndex: int(3),
  modifyIndex: int(4),
  createTimeMs: instantMs(5),
  modifyTimeMs: instantMs(6),
};

const variableLockFields = { id: text(1), ttl: any(2), lockDelay: any(3) };
/** A lock as the API shows it. Responses give durations as strings such as `15s`; requests may also use nanoseconds. */
export interface VariableLock extends InferFields<typeof variableLockFields> {}
const VariableLock: Struct<VariableLock, DraftFields<typeof variableLockFields>> = struct(
  "VariableLock",
  variableLockFields,
);

const variableFields = {
  ...commonFields,
  items: map(7, text, { omitEmpty: true }),
  lock: ref(8, () => VariableLock, { nullable: true, omitEmpty: true }),
};
/** A variable as the API shows it. Listings leave out the items. */
export interface Variable extends InferFields<typeof variableFields> {}
export const Variable: Struct<Variable, DraftFields<typeof variableFields>> = struct("Variable", variableFields);

const storedLockFields = {
  id: text(1),
  ttlNs: durationNs(2),
  delayNs: durationNs(3),
  /** The holder has not renewed the lock in time. Nobody can use the lock until its delay has passed. */
  isExpired: bool(4),
};
export interface StoredLock extends InferFields<typeof storedLockFields> {}
export const StoredLock: Struct<StoredLock, DraftFields<typeof storedLockFields>> = struct(
  "StoredLock",
  storedLockFields,
);

const encryptedItemsFields = { keyId: text(1), data: bytes(2) };
export interface EncryptedItems extends InferFields<typeof encryptedItemsFields> {}
export const EncryptedItems: Struct<EncryptedItems, DraftFields<typeof encryptedItemsFields>> = struct(
  "EncryptedItems",
  encryptedItemsFields,
);

const storedVariableFields = {
  ...commonFields,
  /** This is null if the variable was created only to be locked. */
  encrypted: ref(7, () => EncryptedItems, { nullable: true }),
  lock: ref(8, () => StoredLock, { nullable: true }),
};
export interface StoredVariable extends InferFields<typeof storedVariableFields> {}
export const StoredVariable: Struct<StoredVariable, DraftFields<typeof storedVariableFields>> = struct(
  "StoredVariable",
  storedVariableFields,
);

const variableChangeFields = {
  namespace: text(1),
  path: text(2),
  operation: word(3, ["put", "delete", "acquire", "release", "expire"]),
  /** If this is null, the variable keeps its items. */
  encrypted: ref(4, () => EncryptedItems, { nullable: true }),
  lock: ref(5, () => StoredLock, { nullable: true }),
  /** The modify index that the variable must have. With 0, the variable must not exist. */
  checkIndex: int(6, { nullable: true }),
};
export interface VariableChange extends InferFields<typeof variableChangeFields> {}
export const VariableChange: Struct<VariableChange, DraftFields<typeof variableChangeFields>> = struct(
  "VariableChange",
  variableChangeFields,
);
