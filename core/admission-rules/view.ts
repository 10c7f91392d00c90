/** Turns jobs and other declared data into the values that rules see. */
import type { CelInput } from "@bufbuild/cel";
import { ExactNumber, ownMember } from "#core/base";
import { taskSettings } from "#core/drivers";
import { Task } from "#core/model";
import type { FieldType, Struct } from "#core/schema";
import { fieldsOf, wireNameIn } from "#core/wire";

type Members = Readonly<Record<string, unknown>>;
type Seen = CelInput | Unreadable;

/** In these fields, `${…}` is not replaced by a value that the author of the job could choose. */
const LITERAL_FIELDS = new Set(["constraints", "affinities", "spreads", "embeddedTmpl"]);

/** Stands for a value that the server cannot know. A rule that reads it fails. */
class Unreadable {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }

  /**
   * Returns the string that appears in CEL's error message. CEL refuses objects of unknown classes, and quotes them.
   */
  toString(): string {
    return `that ${this.reason}`;
  }
}

const interpolated = new Unreadable("contains ${…}, whose value only the node knows; write the value itself");

class GuardedMap extends Map<string, Seen> {
  override get(key: string): Seen | undefined {
    const value = super.get(key);
    if (value instanceof Unreadable) throw new Error(`${key} ${value.reason}`);
    return value;
  }
}

/**
 * Converts declared data to CEL values. Unless interpolation is allowed, a value with `${…}` becomes unreadable, so
 * that a job cannot evade a rule with a value that the node fills in later.
 */
export class View {
  readonly #allowsInterpolation: boolean;
  readonly #known = new WeakMap<object, CelInput>();

  constructor(allowsInterpolation: boolean) {
    this.#allowsInterpolation = allowsInterpolation;
  }

  /**
   * Converts an object. Its fields get the names that they have in the API. All fields are present, and lists and maps
   * are never null.
   */
  of(noun: Struct, value: object | null | undefined): CelInput {
    if (value === null || value === undefined) return null;
    const seen = this.#known.get(value) ?? this.#struct(noun, value);
    this.#known.set(value, seen);
    return seen;
  }

  #struct(noun: Struct, value: object): CelInput {
    const fields = new GuardedMap();
    for (const [name, field] of fieldsOf(noun, "stored")) {
      const view = LITERAL_FIELDS.has(name) ? new View(true) : this;
      const isConfig = noun === Task && name === "config";
      const seen = isConfig ? this.#config(value as Task) : view.#typed(field.type, (value as Members)[name]);
      fields.set(wireNameIn("stored", noun, name, field), seen);
    }
    return fields as CelInput;
  }

  #typed(type: FieldType, value: unknown): Seen {
    if (type.kind === "ref") return this.of(type.struct(), value as object | null);
    if (type.kind === "list") return listOf(((value ?? []) as unknown[]).map((item) => this.#typed(type.of, item)));
    if (type.kind === "map") return this.#map((value ?? {}) as Members, (item) => this.#typed(type.of, item));
    if (type.kind === "bytes") return (value as Uint8Array | null) ?? new Uint8Array();
    return type.kind === "float" ? (value as number) : this.#untyped(value);
  }

  /**
   * Reads the settings as the driver will, so that a rule and the driver cannot disagree about `privileged = "1"`. An
   * unknown key makes all settings unreadable, because the driver will refuse the whole block.
   */
  #config({ driver, config }: Task): Seen {
    const [declared, written] = [taskSettings.get(driver), config ?? {}];
    if (declared === undefined) return this.#untyped(written);
    const unknown = Object.keys(written).find((key) => !Object.hasOwn(declared, key));
    if (unknown !== undefined) return new Unreadable(`contains the unknown setting ${JSON.stringify(unknown)}`);
    return this.#map(declared, (read, key) => {
      const value = ownMember(written, key) ?? undefined;
      // This check comes first, because parsing a setting such as a device may split a `${…}` and so hide it.
      if (this.#untyped(value) === interpolated) return interpolated;
      const setting = read(value, key);
      return setting.ok ? this.#untyped(setting.value) : new Unreadable(`is not valid: ${setting.failure.message}`);
    });
  }

  #untyped(value: unknown): Seen {
    if (value === null || value === undefined) return null;
    if (typeof value === "string") return this.#hides(value) ? interpolated : value;
    if (typeof value === "boolean") return value;
    if (typeof value === "number") return Number.isSafeInteger(value) ? BigInt(value) : value;
    if (value instanceof ExactNumber) return Number(String(value));
    if (Array.isArray(value)) return listOf(value.map((item) => this.#untyped(item)));
    return this.#map(value as Members, (item) => this.#untyped(item));
  }

  #map<T>(members: Readonly<Record<string, T>>, see: (item: T, key: string) => Seen): Seen {
    if (Object.keys(members).some((key) => this.#hides(key))) return interpolated;
    return new GuardedMap(Object.entries(members).map(([key, item]) => [key, see(item, key)])) as CelInput;
  }

  #hides(text: string): boolean {
    return !this.#allowsInterpolation && text.includes("${");
  }
}

function listOf(items: Seen[]): Seen {
  return items.find((item) => item instanceof Unreadable) ?? (items as CelInput);
}
