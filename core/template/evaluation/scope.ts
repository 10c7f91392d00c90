/** Assigns a storage slot to each variable while a template is compiled, and finds the slot of a name. */
export class Scope {
  readonly #names: { readonly name: string; readonly slot: number }[] = [{ name: "$", slot: 0 }];
  #size = 1;

  /** The number of slots that a call of the template needs. */
  get size(): number {
    return this.#size;
  }

  /** Returns a mark for `release`, which hides all variables that were declared after the mark. */
  mark(): number {
    return this.#names.length;
  }

  release(mark: number): void {
    this.#names.length = mark;
  }

  declare(name: string): number {
    const slot = this.#size;
    this.#size += 1;
    this.#names.push({ name, slot });
    return slot;
  }

  find(name: string): number | undefined {
    return this.#names.findLast((entry) => entry.name === name)?.slot;
  }
}
