import type { Attribute } from "#plugin-protocol/structs";
import { clipped } from "./channel.ts";

/** The maximum number of attributes of a driver or a group of devices. They are stored in the state of the region. */
const ATTRIBUTES_MAX = 256;
const apiNames = { floatVal: "Float", intVal: "Int", stringVal: "String", boolVal: "Bool" } as const;

/** Converts attributes in the order of their names. Go sends maps in random order, which would look like a change. */
export function mapAttributes<T>(
  attributes: Readonly<Record<string, Attribute>>,
  convert: (attribute: Attribute) => T,
): Record<string, T> {
  const sorted = Object.entries(attributes).sort(([left], [right]) => (left < right ? -1 : 1));
  return Object.fromEntries(sorted.slice(0, ATTRIBUTES_MAX).map(([name, value]) => [clipped(name), convert(value)]));
}

export function attributeText({ value, unit }: Attribute): string {
  return clipped(`${value.value ?? ""}${unit}`);
}

/** Returns an attribute of a device in the form of the API. */
export function typedAttribute({ value, unit }: Attribute): object {
  const typed = value.case && { [apiNames[value.case]]: jsonValue(value.value) };
  return { Float: null, Int: null, String: null, Bool: null, ...typed, Unit: clipped(unit) };
}

export function jsonValue(value: number | bigint | string | boolean | undefined): number | string | boolean | null {
  if (typeof value === "string") return clipped(value);
  if (typeof value === "boolean") return value;
  return Number.isFinite(Number(value)) ? Number(value) : null;
}
