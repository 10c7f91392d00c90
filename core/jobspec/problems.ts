/**
 * A list of problems. Problems of the same part of a job can be combined into one message, which counts and lists them
 * under a title. Nomad's API nests them in this way. The order is that of the checks.
 */
export type Problems = readonly string[];

/** Combines problems into a message such as `2 errors occurred:`, followed by a bullet for each. */
export function listed(problems: Problems): string {
  const count = `${problems.length} error${problems.length === 1 ? "" : "s"} occurred:`;
  return `${count}\n\t* ${problems.join("\n\t* ")}\n\n`;
}

/** Combines problems under a title. Without problems, the result is empty. */
export function section(title: string, problems: Problems): Problems {
  return problems.length === 0 ? [] : [`${title}: ${listed(problems)}`];
}

export function failed(title: string, problems: Problems): Problems {
  return section(`${title} validation failed`, problems);
}

/** Combines several problems into one. */
export function grouped(problems: Problems): Problems {
  return problems.length === 0 ? [] : [listed(problems)];
}

/** Returns the messages whose condition is true. */
export function when(...checks: readonly (readonly [boolean, string])[]): Problems {
  return checks.filter(([holds]) => holds).map(([, text]) => text);
}

/** Returns only the first message whose condition is true. Use this for checks that stop at the first error. */
export function firstOf(...checks: readonly (readonly [boolean, string])[]): Problems {
  const found = checks.find(([holds]) => holds);
  return found === undefined ? [] : [found[1]];
}

/**
 * Returns, for each name, the index of its first occurrence. It runs in linear time, because lists may be very long.
 */
export function firstIndexes(names: readonly string[]): readonly number[] {
  const places = new Map<string, number>();
  return names.map((name, index) => {
    const first = places.get(name) ?? index;
    if (first === index) places.set(name, index);
    return first;
  });
}

/** Returns the names that occurred before, once for each repetition. */
export function repeated(names: readonly string[]): string[] {
  const firsts = firstIndexes(names);
  return names.filter((_, index) => (firsts[index] as number) < index);
}

export function quoted(text: string): string {
  return JSON.stringify(text);
}
