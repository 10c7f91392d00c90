import { failure, FailureError } from "#core/base";

/**
 * Limits what bytes from an untrusted sender may decode into. Their length says little about that, because an empty noun
 * takes two bytes, and becomes an object with all its fields.
 */
export interface BinaryLimits {
  /** The maximum number of nested nouns, and of objects and arrays in free-form values. */
  readonly objectsMax: number;
  /** The maximum number of elements in all lists and maps together. */
  readonly elementsMax?: number;
}

/** Counts what one message decodes into, and throws before it exceeds its limits. */
export class Allowance {
  #objects: number;
  #elements: number;

  constructor({ objectsMax, elementsMax = Infinity }: BinaryLimits) {
    this.#objects = objectsMax;
    this.#elements = elementsMax;
  }

  takeObject(): void {
    if (--this.#objects < 0) throw tooMany("objects");
  }

  /** Counts brackets, including those in strings, so that the text need not be parsed first. */
  takeJson(text: string): void {
    for (const _ of text.matchAll(/[[{]/g)) this.takeObject();
  }

  takeElements(count: number): void {
    this.#elements -= count;
    if (this.#elements < 0) throw tooMany("elements");
  }
}

function tooMany(what: string): FailureError {
  return new FailureError(failure("too_large", `binary form: the message has too many ${what}`));
}
