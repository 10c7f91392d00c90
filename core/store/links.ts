import { Column } from "./column.ts";

const NONE = 0;

/**
 * Doubly linked lists of slots, one for each owner, in the order in which the slots were added. Each link is stored as
 * the slot plus one, so that zero means that there is no link.
 */
export class Links {
  readonly #first = new Column();
  readonly #last = new Column();
  readonly #next = new Column();
  readonly #previous = new Column();

  /** Appends `count` consecutive slots to the list of an owner. */
  add(owner: number, slot: number, count = 1): void {
    const end = slot + count;
    this.#reserve(owner, end);
    const last = this.#last.get(owner);
    this.#previous.set(slot, last);
    for (let at = slot + 1; at < end; at++) {
      this.#next.set(at - 1, at + 1);
      this.#previous.set(at, at);
    }
    this.#next.set(end - 1, NONE);
    if (last === NONE) this.#first.set(owner, slot + 1);
    else this.#next.set(last - 1, slot + 1);
    this.#last.set(owner, end);
  }

  remove(owner: number, slot: number): void {
    const [previous, next] = [this.#previous.get(slot), this.#next.get(slot)];
    if (previous === NONE) this.#first.set(owner, next);
    else this.#next.set(previous - 1, next);
    if (next === NONE) this.#last.set(owner, previous);
    else this.#previous.set(next - 1, previous);
  }

  of(owner: number): number[] {
    this.#reserve(owner, 0);
    const slots: number[] = [];
    for (let link = this.#first.get(owner); link !== NONE; link = this.#next.get(link - 1)) slots.push(link - 1);
    return slots;
  }

  #reserve(owner: number, slotEnd: number): void {
    this.#first.reserve(owner + 1);
    this.#last.reserve(owner + 1);
    this.#next.reserve(slotEnd);
    this.#previous.reserve(slotEnd);
  }
}
