import { assert } from "#core/base";
import type { Field, FieldType, Struct } from "#core/schema";
import { fieldsOf, wireNameIn } from "#core/wire";
import type { JsonSchema } from "./types.ts";

/**
 * Describes JSON in terms of declared nouns. `members` is for the answers that have no noun. A member whose name ends
 * in `?` may be missing. With `of`, the members are added to those of a noun, or replace them.
 */
export type Shape =
  | "string"
  | "integer"
  | "boolean"
  | "any"
  | Struct
  | { readonly draft: Struct }
  | { readonly list: Shape }
  | { readonly map: Shape }
  | { readonly orNull: Shape }
  | { readonly anyOf: readonly Shape[] }
  | { readonly members: Readonly<Record<string, Shape>>; readonly of?: Struct };

/**
 * Says where a shape is used. In an answer, its fields are required unless they are declared optional. In the input of
 * a request and in a draft of a job, every field may be left out.
 */
export type Use = "answer" | "input" | "draft";

const suffixes: Readonly<Record<Use, string>> = { answer: "", input: "Input", draft: "Draft" };
const integer = { type: "integer", format: "int64" } as const;
const scalars: Readonly<Record<Exclude<FieldType["kind"], "list" | "map" | "ref">, JsonSchema>> = {
  text: { type: "string" },
  bool: { type: "boolean" },
  int: integer,
  float: { type: "number" },
  duration: { ...integer, description: "nanoseconds" },
  instant: { ...integer, description: "nanoseconds since 1970" },
  time: { type: "string", format: "date-time" },
  bytes: { type: "string", contentEncoding: "base64" },
  any: {},
};

/** Turns shapes into JSON Schema, and collects the schemas of the nouns that they refer to. */
export class Schemas {
  readonly #named = new Map<string, { readonly noun: Struct; schema: JsonSchema }>();

  get components(): Record<string, JsonSchema> {
    return Object.fromEntries(
      [...this.#named.keys()].sort().map((name) => [name, this.#named.get(name)?.schema ?? {}]),
    );
  }

  of(shape: Shape, use: Use): JsonSchema {
    if (typeof shape === "string") return shape === "any" ? {} : shape === "integer" ? integer : { type: shape };
    if ("entries" in shape) return this.#reference(shape, use);
    if ("draft" in shape) return this.#reference(shape.draft, "draft");
    if ("list" in shape) return { type: "array", items: this.of(shape.list, use) };
    if ("map" in shape) return { type: "object", additionalProperties: this.of(shape.map, use) };
    if ("orNull" in shape) return orNull(this.of(shape.orNull, use));
    if ("anyOf" in shape) return { anyOf: shape.anyOf.map((each) => this.of(each, use)) };
    return this.#object(shape.of, shape.members, use);
  }

  #reference(noun: Struct, use: Use): JsonSchema {
    const name = noun.name + suffixes[use];
    const known = this.#named.get(name);
    assert(known === undefined || known.noun === noun, () => `two nouns of the API have the name ${noun.name}`);
    if (known === undefined) {
      // Register the entry before building its schema, because a noun may refer to itself.
      const entry = { noun, schema: {} };
      this.#named.set(name, entry);
      entry.schema = this.#object(noun, {}, use);
    }
    return { $ref: `#/components/schemas/${name}` };
  }

  #object(noun: Struct | undefined, members: Readonly<Record<string, Shape>>, use: Use): JsonSchema {
    const form = use === "draft" ? "draft" : "stored";
    const declared = (noun ? fieldsOf(noun, form) : []).map(([name, field]) => ({
      name: wireNameIn(form, noun as Struct, name, field),
      schema: this.#field(field, use),
      isOptional: field.omitEmpty === true,
    }));
    const added = Object.entries(members).map(([name, shape]) => ({
      name: name.replace("?", ""),
      schema: this.of(shape, use),
      isOptional: name.endsWith("?"),
    }));
    const all = [...new Map([...declared, ...added].map((member) => [member.name, member])).values()];
    const required = all.filter(({ isOptional }) => use === "answer" && !isOptional).map(({ name }) => name);
    const properties = Object.fromEntries(all.map(({ name, schema }) => [name, schema]));
    return { type: "object", properties, ...(required.length > 0 && { required }) };
  }

  #field({ type, words, nullable, draftZero }: Field, use: Use): JsonSchema {
    const schema =
      words && use === "answer" ? { type: "string", enum: [...new Set([...words, ""])] } : this.#type(type, use);
    const mayBeNull = nullable || type.kind === "list" || type.kind === "map" || (use === "draft" && !draftZero);
    return mayBeNull ? orNull(schema) : schema;
  }

  #type(type: FieldType, use: Use): JsonSchema {
    switch (type.kind) {
      case "ref":
        return type.nullable ? orNull(this.#reference(type.struct(), use)) : this.#reference(type.struct(), use);
      case "list":
        return { type: "array", items: this.#type(type.of, use) };
      case "map":
        return { type: "object", additionalProperties: this.#type(type.of, use) };
      default:
        return scalars[type.kind];
    }
  }
}

function orNull(schema: JsonSchema): JsonSchema {
  if (typeof schema.type === "string" && !schema.enum) return { ...schema, type: [schema.type, "null"] };
  return Object.keys(schema).length === 0 ? schema : { anyOf: [schema, { type: "null" }] };
}
