import { err, failure, FailureError, failureOf, nearest, ok, ownMember, type Result } from "#core/base";
import { ConversionFault, type Plain, type Type } from "#core/hcl";
import { bodiesIn, type ConfigBody, converted, literalIn, typeIn } from "./values.ts";

/** The maximum length of a schema. Nodes send the schemas of their drivers to the servers. */
const SCHEMA_LENGTH_MAX = 64 * 1024;
const DEPTH_MAX = 32;

/**
 * A schema in the JSON form of services/client/plugin/proto/hclspec.proto. Its parts mean the same as in
 * https://github.com/hashicorp/hcl/blob/main/cmd/hcldec/spec-format.md.
 */
interface Spec {
  readonly object?: { readonly attributes?: Readonly<Record<string, Spec>> };
  readonly array?: { readonly values?: readonly Spec[] };
  readonly attr?: Member;
  readonly blockValue?: Member;
  readonly blockAttrs?: Member;
  readonly blockList?: Member;
  readonly blockSet?: Member;
  readonly blockMap?: Member;
  readonly default?: { readonly primary?: Spec; readonly default?: Spec };
  readonly literal?: { readonly value?: string };
}

/** Describes an argument or a block. */
interface Member {
  readonly name?: string;
  readonly type?: string;
  readonly required?: boolean;
  readonly nested?: Spec;
  readonly labels?: readonly string[];
  readonly minItems?: string;
  readonly maxItems?: string;
}

interface Place {
  /** The name of the plugin. */
  readonly owner: string;
  readonly path: readonly string[];
  readonly isEarly: boolean;
}

/** Computes one value from the keys `names` of a body. */
interface Reader {
  readonly names: readonly string[];
  read(body: ConfigBody, place: Place): Plain;
}

type ValueReader = (value: unknown, place: Place) => Plain;

/**
 * Returns the value that a plugin expects for a `config` block, with all defaults. The `field` of a failure is the key
 * of the block that contains the mistake. Set `isEarly` if references such as `${meta.rack}` are not resolved yet.
 */
export type ConfigDecoder = (config: ConfigBody, isEarly?: boolean) => Result<Plain>;

/**
 * Reads a schema. It never throws, because servers call it with text from nodes. They only look for mistakes, and so pass
 * a `literalOf` that does not evaluate the default values.
 */
export function configDecoder(owner: string, schema: string, literalOf = literalIn): Result<ConfigDecoder> {
  const root = attempt(() => {
    if (schema.length > SCHEMA_LENGTH_MAX) throw new Error(`it has more than ${SCHEMA_LENGTH_MAX} characters`);
    return readerOf(JSON.parse(schema) as Spec, "", 0, literalOf);
  });
  if (!root.ok) return err("corrupt", `the schema of ${owner} cannot be used: ${root.failure.message}`);
  return ok((config, isEarly = false) => attempt(() => readBody(root.value, config, { owner, path: [], isEarly })));
}

function attempt<T>(act: () => T): Result<T> {
  try {
    return ok(act());
  } catch (thrown) {
    return { ok: false, failure: failureOf(thrown) };
  }
}

/** `key` is the name of the spec in the object around it. An argument or block without a name of its own has that one. */
function readerOf(spec: Spec | undefined, key: string, depth: number, literalOf: typeof literalIn): Reader {
  if (depth > DEPTH_MAX) throw new Error(`it is nested more than ${DEPTH_MAX} levels deep`);
  const inner = (part: Spec | undefined, name = ""): Reader => readerOf(part, name, depth + 1, literalOf);
  const { object, array, default: fallback, literal } = spec ?? {};
  if (array) return combination((array.values ?? []).map((item) => inner(item)));
  if (fallback) {
    const [primary, other] = [inner(fallback.primary, key), inner(fallback.default, key)];
    const read: Reader["read"] = (body, place) => primary.read(body, place) ?? other.read(body, place);
    return { names: [...primary.names, ...other.names], read };
  }
  if (literal) {
    const value = literalOf(literal.value ?? "");
    return { names: [], read: () => value };
  }
  const member = memberReader(spec ?? {}, inner);
  if (member) return named(member[0], key, member[1]);
  const members = Object.entries(object?.attributes ?? {});
  const all = combination(members.map(([name, part]) => inner(part, name)));
  const read: Reader["read"] = (body, place) =>
    Object.fromEntries(all.read(body, place).map((value, at) => [members[at]?.[0] as string, value]));
  return { names: all.names, read };
}

function combination(readers: readonly Reader[]) {
  return {
    names: readers.flatMap(({ names }) => names),
    read: (body: ConfigBody, place: Place) => readers.map((reader) => reader.read(body, place)),
  };
}

function memberReader(spec: Spec, inner: (part: Spec | undefined) => Reader): [Member, ValueReader] | undefined {
  const { attr, blockAttrs, blockValue, blockList, blockSet, blockMap } = spec;
  if (attr) return [attr, argument(typeIn(attr.type || "any"))];
  if (blockAttrs) return [blockAttrs, argument({ kind: "map", element: typeIn(blockAttrs.type || "any") })];
  if (blockValue) return [blockValue, singleBlock(inner(blockValue.nested))];
  if (blockMap) return [blockMap, labelledBlocks(inner(blockMap.nested), blockMap.labels?.length ?? 1)];
  const list = blockList ?? blockSet;
  return list && [list, repeatedBlocks(inner(list.nested), list, list === blockSet)];
}

function named({ name: own, required }: Member, key: string, readValue: ValueReader): Reader {
  const name = own || key;
  const read: Reader["read"] = (body, outer) => {
    const place = { ...outer, path: [...outer.path, name] };
    const value = ownMember(body, name) ?? null;
    return required && value === null ? refuse(place, "must be set") : readValue(value, place);
  };
  return { names: [name], read };
}

function argument(type: Type): ValueReader {
  return (value, place) => {
    try {
      return converted(value, type, place.isEarly);
    } catch (thrown) {
      if (thrown instanceof ConversionFault) refuse(place, `has the wrong type: ${thrown.message}`);
      throw thrown;
    }
  };
}

function singleBlock(nested: Reader): ValueReader {
  return (value, place) => {
    const [body, ...others] = blocksIn(value, place);
    if (others.length > 0) refuse(place, "must be a single block");
    return body === undefined ? null : readBody(nested, body, place);
  };
}

function repeatedBlocks(nested: Reader, { minItems, maxItems }: Member, isSet: boolean): ValueReader {
  const [min, max] = [Number(minItems ?? 0), Number(maxItems ?? 0) || Infinity];
  return (value, place) => {
    const items = blocksIn(value, place).map((body) => readBody(nested, body, place));
    if (items.length < min) refuse(place, `must occur at least ${times(min)}`);
    if (items.length > max) refuse(place, `must occur at most ${times(max)}`);
    return isSet ? [...new Map(items.map((item) => [JSON.stringify(item), item])).values()] : items;
  };
}

function times(count: number): string {
  return count === 1 ? "once" : `${count} times`;
}

/** Each label of a block arrives as one more level of objects. */
function labelledBlocks(nested: Reader, labelCount: number): ValueReader {
  if (labelCount === 0) return singleBlock(nested);
  if (labelCount > DEPTH_MAX) throw new Error(`a block has more than ${DEPTH_MAX} labels`);
  const readInner = labelledBlocks(nested, labelCount - 1);
  return (value, place) => {
    const byLabel = new Map<string, unknown[]>();
    for (const [label, item] of blocksIn(value, place).flatMap((body) => Object.entries(body))) {
      if (!byLabel.has(label)) byLabel.set(label, []);
      for (const body of bodiesIn(item) ?? refuse(place, "must have a label")) byLabel.get(label)?.push(body);
    }
    const entries = [...byLabel].map(([label, bodies]) => {
      return [label, readInner(bodies, { ...place, path: [...place.path, label] })] as const;
    });
    return Object.fromEntries(entries);
  };
}

function blocksIn(value: unknown, place: Place): readonly ConfigBody[] {
  return bodiesIn(value ?? []) ?? refuse(place, "must be a block");
}

function readBody(reader: Reader, body: ConfigBody, place: Place): Plain {
  const unknown = Object.keys(body).find((key) => !reader.names.includes(key));
  if (unknown === undefined) return reader.read(body, place);
  const near = nearest(unknown, reader.names);
  const suggestion = near === undefined ? "" : `; did you mean ${JSON.stringify(near)}?`;
  const message = `${place.path.join(".") || place.owner} has no setting ${JSON.stringify(unknown)}${suggestion}`;
  throw new FailureError(failure("invalid", message, { field: place.path[0] ?? unknown }));
}

function refuse({ path }: Place, problem: string): never {
  throw new FailureError(failure("invalid", `${path.join(".")} ${problem}`, { field: path[0] }));
}
