/**
 * Returns the member with this name. Unlike `object[name]`, it does not find inherited properties such as
 * `constructor`. Use it wherever a user or another program chooses the name.
 */
export function ownMember<T>(object: Readonly<Record<string, T>> | null | undefined, name: string): T | undefined {
  return object && Object.hasOwn(object, name) ? object[name] : undefined;
}
