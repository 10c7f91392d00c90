/** An amount, converted to the base unit of its kind. Only quantities with the same `unit` can be compared. */
export interface Quantity {
  readonly amount: number;
  readonly unit: string;
}

const sizes = ["K", "M", "G", "T", "P", "E"].flatMap((prefix, at): [string, number][] => [
  [`${prefix}B`, 1000 ** (at + 1)],
  [`${prefix}iB`, 1024 ** (at + 1)],
]);
sizes.push(["kB", 1000]);

const UNITS: ReadonlyMap<string, Quantity> = new Map<string, Quantity>([
  ...sizes.map(([name, amount]) => [name, { amount, unit: "B" }] as const),
  ...sizes.map(([name, amount]) => [`${name}/s`, { amount, unit: "B/s" }] as const),
  ...Object.entries({ kHz: 1e3, MHz: 1e6, GHz: 1e9 }).map(([name, amount]) => [name, { amount, unit: "Hz" }] as const),
  ...Object.entries({ mW: 1e-3, kW: 1e3, MW: 1e6, GW: 1e9 }).map(
    ([name, amount]) => [name, { amount, unit: "W" }] as const,
  ),
]);

/**
 * Reads a number with a unit, such as `2 GiB` or `1.5GHz`. An unknown unit is its own base unit. The result is undefined
 * for any other string, including a number without a unit.
 */
export function parseQuantity(text: string): Quantity | undefined {
  const [, number, name] = /^(-?\d{1,30}(?:\.\d{1,30})?) ?([a-zA-Z%°][a-zA-Z/]{0,15})$/.exec(text.trim()) ?? [];
  if (name === undefined) return undefined;
  const { amount, unit } = UNITS.get(name) ?? { amount: 1, unit: name };
  // Rounding removes the error of the multiplication, so that 1.001 GHz equals 1001 MHz.
  return { amount: Number((Number(number) * amount).toPrecision(15)), unit };
}
