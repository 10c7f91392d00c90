/** V8 keeps the numbered members of an object in a hash table for good once it has had an index as high as this. */
const HIGHEST_INDEX = 2 ** 32 - 2;
const COSTLY_NUMBER = /^[1-9]\d{1,8}$/;

/**
 * Sets a member whose name a user has chosen. A plain assignment would treat `__proto__` specially. It would also make
 * V8 allocate an array of 12 KB for a name such as `999`, so that a few megabytes of input could fill the heap.
 */
export function setMember<T>(object: Record<string, T>, name: string, value: T): void {
  if (COSTLY_NUMBER.test(name) && !(HIGHEST_INDEX in object)) {
    object[HIGHEST_INDEX] = value;
    delete object[HIGHEST_INDEX];
  }
  if (name !== "__proto__") object[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}

/** Like `Object.fromEntries`, but uses `setMember`. Use it where users choose the names and the number of objects. */
export function objectOf<T>(entries: Iterable<readonly [string, T]>): Record<string, T> {
  const object: Record<string, T> = {};
  for (const [name, value] of entries) setMember(object, name, value);
  return object;
}
