/**
 * Implements the binary form of nouns. An encoded noun contains only the fields that differ from their zero value. Each
 * field is a key followed by its value. The key combines the field's number with its wire type (integer, float or
 * length-prefixed bytes), so that a reader can skip fields that it does not know. Absent fields are zero, and absent
 * lists and nullable fields are null.
 */
import { assert, failure, FailureError, failureOf, ok, type Result, Secret, setMember } from "#core/base";
import { empty, type Field, type FieldType, type Struct } from "#core/schema";
import { Allowance, type BinaryLimits } from "./allowance.ts";
import { ByteReader, ByteWriter, Slab } from "./byte-stream.ts";
import { encodeValue } from "./json-encode.ts";
import { parseJson } from "./json-parse.ts";
import { keyedObject } from "./keyed-object.ts";
import { INSTANT_MAX_MS, TIME_MAX_MS, TIME_MIN_MS } from "./time.ts";

const WIRE_INT = 0;
const WIRE_FLOAT = 1;
const WIRE_BYTES = 2;
const WIRE_TYPE_SLOTS = 4;

type Wire = typeof WIRE_INT | typeof WIRE_FLOAT | typeof WIRE_BYTES;

/**
 * Writes and reads one type of value. A reader must be able to find the end of the value: integers mark their last
 * byte, and other values begin with their length.
 */
interface Codec {
  readonly wire: Wire;
  write(writer: ByteWriter, value: unknown): void;
  read(reader: ByteReader): unknown;
}

interface StructCodec {
  readonly write: (writer: ByteWriter, value: unknown) => void;
  readonly read: (reader: ByteReader) => unknown;
}

/** A field of a noun, prepared for writing and reading. */
interface Member {
  readonly name: string;
  readonly key: number;
  readonly isNullable: boolean;
  readonly codec: Codec;
}

const codecs = new WeakMap<Struct, StructCodec>();

export function encodeBinary<T>(struct: Struct<T>, value: T): Uint8Array {
  const writer = new ByteWriter();
  codecOf(struct).write(writer, value);
  return writer.finish();
}

const messages = new Slab();

/**
 * Like `encodeBinary`, but faster for short results, which share larger buffers. Keeping a result keeps its whole
 * buffer in memory, so use this only for messages that are sent immediately.
 */
export function encodeShortLived<T>(struct: Struct<T>, value: T): Uint8Array {
  const writer = new ByteWriter(messages);
  codecOf(struct).write(writer, value);
  return writer.finish();
}

/** Like `encodeBinary`, but appends to a writer. */
export function writeBinary<T>(writer: ByteWriter, struct: Struct<T>, value: T): void {
  codecOf(struct).write(writer, value);
}

export function decodeBinary<T>(struct: Struct<T>, bytes: Uint8Array, limits?: BinaryLimits): Result<T> {
  return readBinary(struct, new ByteReader(bytes, 0, bytes.length, limits && new Allowance(limits)));
}

/** Like `decodeBinary`, but reads everything that is left in the reader. */
export function readBinary<T>(struct: Struct<T>, reader: ByteReader): Result<T> {
  try {
    return ok(codecOf(struct).read(reader) as T);
  } catch (error) {
    if (error instanceof FailureError) return { ok: false, failure: failureOf(error) };
    throw error;
  }
}

function codecOf(struct: Struct): StructCodec {
  const known = codecs.get(struct);
  if (known) return known;
  const members: Member[] = [];
  const byKey = new Map<number, Member>();
  const codec: StructCodec = {
    write: (writer, value) => writeMembers(members, writer, value as Readonly<Record<string, unknown>>),
    read: (reader) => readMembers(struct, byKey, reader),
  };
  codecs.set(struct, codec);
  for (const [name, field] of struct.entries) {
    const member = memberOf(name, field);
    members.push(member);
    byKey.set(member.key, member);
  }
  return codec;
}

function memberOf(name: string, field: Field): Member {
  const codec = fieldCodec(field);
  return { name, key: field.number * WIRE_TYPE_SLOTS + codec.wire, isNullable: field.nullable === true, codec };
}

function fieldCodec(field: Field): Codec {
  if (field.borrowed) return borrowedBytesCodec;
  const codec = field.words ? wordCodec(field.words) : codecOfType(field.type);
  if (!field.secret) return codec;
  return {
    wire: codec.wire,
    write: (writer, value) => codec.write(writer, value instanceof Secret ? value.reveal("disk") : value),
    read: (reader) => new Secret(codec.read(reader)),
  };
}

function writeMembers(members: readonly Member[], writer: ByteWriter, value: Readonly<Record<string, unknown>>): void {
  for (const { name, key, isNullable, codec } of members) {
    const item = value[name];
    if (item === null || item === undefined || (!isNullable && isZero(item))) continue;
    writer.uint(key);
    codec.write(writer, item);
  }
}

function isZero(value: unknown): boolean {
  return value === "" || value === 0 || value === false;
}

function readMembers(struct: Struct, byKey: ReadonlyMap<number, Member>, reader: ByteReader): unknown {
  const result = empty(struct) as Record<string, unknown>;
  while (!reader.isDone) {
    const key = reader.uint();
    const member = byKey.get(key);
    if (member) result[member.name] = member.codec.read(reader);
    else skip(reader, key % WIRE_TYPE_SLOTS);
  }
  return result;
}

function skip(reader: ByteReader, wire: number): void {
  if (wire === WIRE_INT) reader.int();
  else if (wire === WIRE_FLOAT) reader.float();
  else reader.bytes();
}

/**
 * Writes and reads an integer within limits. Reading refuses values that cannot be encoded as JSON, because a single
 * such value in the state would break every API response that lists it. Writing asserts the same limits, so that no log
 * entry is written that cannot be read back.
 */
function wholeCodec(min: number, max: number): Codec {
  const isWithin = (value: number): boolean => value >= min && value <= max;
  return {
    wire: WIRE_INT,
    write: (writer, value) => {
      if (!isWithin(value as number)) assert(false, `${String(value)} is not between ${min} and ${max}`);
      writer.int(value as number);
    },
    read: (reader) => {
      const value = reader.int();
      if (isWithin(value)) return value;
      throw new FailureError(failure("corrupt", `binary form: ${value} is not between ${min} and ${max}`));
    },
  };
}

const intCodec = wholeCodec(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
const durationCodec = wholeCodec(-(2 ** 63), 2 ** 63);
const instantCodec = wholeCodec(-INSTANT_MAX_MS, INSTANT_MAX_MS);
const timeCodec = wholeCodec(TIME_MIN_MS, TIME_MAX_MS);

const boolCodec: Codec = {
  wire: WIRE_INT,
  write: (writer, value) => writer.int(value === true ? 1 : 0),
  read: (reader) => reader.int() === 1,
};

const floatCodec: Codec = {
  wire: WIRE_FLOAT,
  write: (writer, value) => writer.float(value as number),
  read: (reader) => reader.float(),
};

const textCodec: Codec = {
  wire: WIRE_BYTES,
  write: (writer, value) => writer.text(value as string),
  read: (reader) => reader.text(),
};

/**
 * Writes and reads a string from a fixed list. Reading refuses any other string, and writing asserts that the string is
 * in the list. Otherwise a log entry could hold a word that the servers do not know when they replay it.
 */
function wordCodec(words: readonly string[]): Codec {
  const known = new Set(words);
  return {
    wire: WIRE_BYTES,
    write: (writer, value) => {
      if (!known.has(value as string)) assert(false, `${JSON.stringify(value)} is not one of ${words.join(", ")}`);
      writer.text(value as string);
    },
    read: (reader) => {
      const word = reader.text();
      if (known.has(word)) return word;
      throw new FailureError(
        failure("corrupt", `binary form: ${JSON.stringify(word)} is not one of ${words.join(", ")}`),
      );
    },
  };
}

const bytesCodec: Codec = {
  wire: WIRE_BYTES,
  write: (writer, value) => writer.bytes(value as Uint8Array),
  read: (reader) => reader.bytes().slice(),
};

const borrowedBytesCodec: Codec = { ...bytesCodec, read: (reader) => reader.bytes() };

const anyCodec: Codec = {
  wire: WIRE_BYTES,
  write: (writer, value) => writer.text(encodeValue(value)),
  read: readAny,
};

function codecOfType(type: FieldType): Codec {
  switch (type.kind) {
    case "text":
      return textCodec;
    case "bool":
      return boolCodec;
    case "int":
      return intCodec;
    case "duration":
      return durationCodec;
    case "instant":
      return instantCodec;
    case "time":
      return timeCodec;
    case "float":
      return floatCodec;
    case "bytes":
      return bytesCodec;
    case "any":
      return anyCodec;
    case "list":
      return nested(listCodec(codecOfType(type.of)));
    case "map":
      return nested(mapCodec(codecOfType(type.of)));
    case "ref":
      return refCodec(type.struct, type.nullable === true);
  }
}

function readAny(reader: ByteReader): unknown {
  const text = reader.text();
  reader.allowance?.takeJson(text);
  const parsed = parseJson(text);
  if (!parsed.ok) throw new FailureError(failure("corrupt", `binary form: ${parsed.failure.message}`));
  return parsed.value;
}

/** Puts the length before a value whose end a reader could not find otherwise. */
function nested(inner: StructCodec): Codec {
  return {
    wire: WIRE_BYTES,
    write: (writer, value) => writer.nestedValue(inner.write, value),
    read: (reader) => inner.read(reader.part()),
  };
}

function listCodec(item: Codec): StructCodec {
  return {
    write: (writer, value) => {
      const items = value as readonly unknown[];
      writer.uint(items.length);
      for (const each of items) item.write(writer, each);
    },
    read: (reader) => {
      const items: unknown[] = [];
      for (let left = reader.count(); left > 0; left--) items.push(item.read(reader));
      return items;
    },
  };
}

function mapCodec(item: Codec): StructCodec {
  return {
    write: (writer, value) => {
      const object = value as Readonly<Record<string, unknown>>;
      const keys = Object.keys(object).sort();
      writer.uint(keys.length);
      for (const key of keys) {
        writer.text(key);
        item.write(writer, object[key]);
      }
    },
    read: (reader) => {
      const result = keyedObject();
      for (let left = reader.count(); left > 0; left--) {
        const key = reader.text();
        setMember(result, key, item.read(reader));
      }
      return result;
    },
  };
}

/**
 * Writes and reads a nested noun, which begins with a marker byte. Without the marker, a noun whose values are all zero
 * would have no bytes, and so look like null in a list or map. Null is refused where the declaration does not allow it:
 * the code that gets the value expects a noun, and the bytes may come from anybody who reaches the RPC port.
 * `isNullable` matters only for elements of lists and maps, because a field that is null is not written at all.
 */
function refCodec(struct: () => Struct, isNullable: boolean): Codec {
  const MARK = 1;
  // A noun may contain itself, so its codec is looked up when it is first used.
  let codec: StructCodec | undefined;
  return nested({
    write: (writer, value) => {
      if (value === null) return;
      writer.byte(MARK);
      (codec ??= codecOf(struct())).write(writer, value);
    },
    read: (reader) => {
      if (reader.isDone && isNullable) return null;
      if (reader.isDone) throw new FailureError(failure("corrupt", `binary form: ${struct().name} is null`));
      reader.byte();
      reader.allowance?.takeObject();
      return (codec ??= codecOf(struct())).read(reader);
    },
  });
}
