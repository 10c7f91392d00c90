import { shortId } from "#core/base";

/** Returns a function that shortens ids to eight characters. With `verbose`, ids stay complete. */
export function idShower(verbose: boolean): (id: string) => string {
  return verbose ? (id) => id : shortId;
}

/** Whether this string can be the prefix of an id. The API rejects other prefixes with an encoding error. */
export function canBeginId(text: string): boolean {
  return /^[\da-f-]+$/i.test(text);
}

/**
 * Drops the last digit if the number of digits is odd, because the API only accepts prefixes with an even number of
 * digits.
 */
export function searchablePrefix(id: string): string {
  const digits = id.replaceAll("-", "");
  return digits.length % 2 === 0 ? id : id.slice(0, -1);
}
