import { assert } from "#core/base";
import type { FieldType, Struct } from "#core/schema";

/** A draft that is being built, with the field names of the model. */
export type Draft = Record<string, unknown>;

/** Values that were read from a block but have no field in the model. `finish` derives fields from them. */
export type Extras = Readonly<Record<string, unknown>>;

/** Reports an error. `at` names the argument or nested block to underline; the default is the whole block. */
export type Report = (summary: string, detail: string, at?: string) => void;
export type Finish = (draft: Draft, extras: Extras, report: Report, label: string) => Draft;

/** Declares a block of a job file: its noun, and the fields that its arguments and nested blocks set. */
export interface BlockSpec {
  readonly noun: Struct;
  readonly attributes: ReadonlyMap<string, AttributeSpec>;
  readonly blocks: ReadonlyMap<string, NestedSpec>;
  /** The name of the block's label and the field that receives it. It is undefined if the block takes no label. */
  readonly label: LabelSpec | undefined;
  readonly required: readonly string[];
  /** Completes the draft after the block was read. For example, it separates static ports from dynamic ones. */
  readonly finish: Finish | undefined;
}

export interface LabelSpec {
  readonly name: string;
  readonly field: string | undefined;
}

export interface AttributeSpec {
  /** The field that the argument sets. It is undefined if the value goes to `finish` as an extra instead. */
  readonly field: string | undefined;
  readonly type: FieldType;
  /** Whether null is refused. That is the case if the field cannot be null in Nomad's API client. */
  readonly refusesNull: boolean;
  readonly range: readonly [number, number] | undefined;
  /** Whether a fractional number is truncated to an integer. Otherwise it is refused. */
  readonly truncates: boolean;
}

export type NestedSpec =
  /** The block may occur once, several times as a list, or several times as a map whose keys are the labels. */
  | { readonly as: "one" | "list" | "map"; readonly field: string; readonly extra: boolean; readonly spec: BlockSpec }
  /**
   * The block has arguments with arbitrary names. Their values are strings, lists of strings, or anything. The block
   * may also be written as an argument with an object.
   */
  | { readonly as: "texts" | "textLists" | "free"; readonly field: string; readonly extra?: boolean };

export interface BlockOptions {
  readonly label?: string | LabelSpec;
  readonly blocks?: Readonly<Record<string, NestedSpec | BlockSpec>>;
  /** Declares arguments without a field of their own. `finish` gets their values. */
  readonly extras?: Readonly<Record<string, FieldType["kind"]>>;
  readonly ranges?: Readonly<Record<string, readonly [number, number]>>;
  readonly truncated?: readonly string[];
  readonly required?: readonly string[];
  readonly finish?: Finish;
}

/**
 * Declares a block. `attributes` lists its arguments, separated by spaces. An argument sets the field with the same
 * name in camel case, and with `Ns` at the end if it is a duration. To set another field, write `argument=field`.
 */
export function block(noun: Struct, attributes: string, options: BlockOptions = {}): BlockSpec {
  const fields = new Map(noun.draftEntries);
  const specs = new Map<string, AttributeSpec>();
  for (const word of attributes.split(/\s+/).filter((part) => part !== "")) {
    const [name = "", renamed] = word.split("=");
    const field = renamed ?? fieldNamed(name, fields);
    const declared = fields.get(field);
    assert(declared !== undefined, () => `${noun.name} has no field for ${name}`);
    specs.set(name, {
      field,
      type: declared.type,
      refusesNull: declared.draftZero === true,
      range: options.ranges?.[name],
      truncates: options.truncated?.includes(name) ?? false,
    });
  }
  for (const [name, kind] of Object.entries(options.extras ?? {}))
    specs.set(name, {
      field: undefined,
      type: { kind } as FieldType,
      refusesNull: true,
      range: undefined,
      truncates: false,
    });
  return {
    noun,
    attributes: specs,
    blocks: new Map(Object.entries(options.blocks ?? {}).map(([name, nested]) => [name, nestedOf(name, nested)])),
    label: typeof options.label === "string" ? { name: options.label, field: options.label } : options.label,
    required: options.required ?? [],
    finish: options.finish,
  };
}

function camelCase(name: string): string {
  return name.replace(/_([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}

function fieldNamed(name: string, fields: ReadonlyMap<string, unknown>): string {
  const plain = camelCase(name);
  return fields.has(plain) ? plain : `${plain}Ns`;
}

/** Expands the shorthand in which a bare `BlockSpec` means a block that occurs once and sets the field of its name. */
function nestedOf(name: string, nested: NestedSpec | BlockSpec): NestedSpec {
  return "noun" in nested ? { as: "one", field: camelCase(name), extra: false, spec: nested } : nested;
}

export const one = (field: string, spec: BlockSpec): NestedSpec => ({ as: "one", field, extra: false, spec });
export const list = (field: string, spec: BlockSpec): NestedSpec => ({ as: "list", field, extra: false, spec });
export const map = (field: string, spec: BlockSpec): NestedSpec => ({ as: "map", field, extra: false, spec });
/** The `extra…` helpers declare nested blocks that have no field in the model. `finish` gets them as extras. */
export const extraOne = (field: string, spec: BlockSpec): NestedSpec => ({ as: "one", field, extra: true, spec });
export const extraList = (field: string, spec: BlockSpec): NestedSpec => ({ as: "list", field, extra: true, spec });
export const texts = (field: string): NestedSpec => ({ as: "texts", field });
export const extraTexts = (field: string): NestedSpec => ({ as: "texts", field, extra: true });
export const textLists = (field: string): NestedSpec => ({ as: "textLists", field });
export const free = (field: string): NestedSpec => ({ as: "free", field });
