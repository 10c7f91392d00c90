import type { Prng } from "#core/base";

export function oneOf<T>(random: Prng, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}

export function someOf<T>(random: Prng, choices: readonly T[], count: number): T[] {
  const left = [...choices];
  return Array.from({ length: count }).flatMap(() => left.splice(random.below(left.length), 1));
}

/** Draws a number such that each order of magnitude is equally likely. */
export function logUniform(random: Prng, least: number, most: number): number {
  return least * (most / least) ** random.fraction();
}
