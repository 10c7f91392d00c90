import type { Prng } from "#core/base";
import type { JsonSchema, OpenApiDocument } from "#server/http";
import { hostileValues, hostileWords, words } from "./samples.ts";

const DEPTH_MAX = 8;
const integers = [0, 1, 2, 3, 50, 100, 1e9, 6e10];

export function pick<T>(random: Prng, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}

/** Mutates JSON values at random paths of their schemas, so that every declared field is eventually exercised. */
export class JsonChanges {
  readonly #schemas: OpenApiDocument["components"]["schemas"];
  readonly #random: Prng;

  constructor({ components }: OpenApiDocument, random: Prng) {
    this.#schemas = components.schemas;
    this.#random = random;
  }

  /** Returns a copy of `value` with one member or item changed. The new value is valid unless `isHostile` is set. */
  changed(value: unknown, declared: JsonSchema, isHostile: boolean, depth = 0): unknown {
    const [random, schema] = [this.#random, this.#resolved(declared)];
    if (isHostile && depth > 0 && random.below(8) === 0) return pick(random, hostileValues);
    const inner = (item: unknown, of: JsonSchema): unknown => this.changed(item, of, isHostile, depth + 1);
    if (depth < DEPTH_MAX && schema.items) {
      const [first, ...others] = Array.isArray(value) ? (value as unknown[]) : [];
      return [inner(first, schema.items), ...(first !== undefined && random.below(6) === 0 ? [first] : others)];
    }
    const { properties, additionalProperties } = schema;
    if (depth >= DEPTH_MAX || !(properties ?? additionalProperties)) return this.#scalar(schema, isHostile);
    const object = (typeof value === "object" && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
    const name = properties ? this.#memberOf(object, properties) : pick(random, isHostile ? hostileWords : words);
    return { ...object, [name]: inner(object[name], properties?.[name] ?? additionalProperties ?? {}) };
  }

  /**
   * Chooses the member to change. It prefers existing objects and arrays, because most fields of a job are deeply
   * nested.
   */
  #memberOf(object: Readonly<Record<string, unknown>>, properties: Readonly<Record<string, JsonSchema>>): string {
    const nested = Object.keys(object).filter(
      (name) => typeof object[name] === "object" && Object.hasOwn(properties, name),
    );
    return pick(this.#random, nested.length > 0 && this.#random.below(4) > 0 ? nested : Object.keys(properties));
  }

  #scalar({ type, format, contentEncoding }: JsonSchema, isHostile: boolean): unknown {
    const [random, kind] = [this.#random, typeof type === "string" ? type : type?.[0]];
    if (isHostile) return pick(random, kind === "string" && !format ? hostileWords : hostileValues);
    if (kind === "boolean") return random.below(3) > 0;
    if (kind === "integer" || kind === "number") return pick(random, integers);
    if (format === "date-time") return "2100-01-01T00:00:00Z";
    return contentEncoding ? "YQ==" : pick(random, words);
  }

  #resolved(schema: JsonSchema): JsonSchema {
    if (schema.anyOf) return this.#resolved(schema.anyOf[0] ?? {});
    return schema.$ref ? (this.#schemas[schema.$ref.slice(schema.$ref.lastIndexOf("/") + 1)] ?? {}) : schema;
  }
}
