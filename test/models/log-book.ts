import type { Clock } from "#core/base";
import { type Applied, type Command, encodeCommand, StateMachine } from "#core/fsm";
import { Store } from "#core/store";

/** A state machine for tests. Every command becomes the next log entry, one second after the previous one. */
export interface LogBook {
  readonly machine: StateMachine;
  readonly store: Store;
  readonly entries: readonly Uint8Array[];
  apply(command: Command): Applied;
  /** The time of the next log entry. */
  nowMs(): number;
}

const START_MS = 1_700_000_000_000;

/** With a clock, the entries get its time instead. */
export function logBook(clock?: Clock): LogBook {
  const machine = new StateMachine(new Store());
  const entries: Uint8Array[] = [];
  const nowMs = (): number => clock?.nowMs() ?? START_MS + entries.length * 1000;
  return {
    nowMs,
    machine,
    store: machine.store,
    entries,
    apply(command) {
      const bytes = encodeCommand(command, { timeMs: nowMs(), seed: 1, requestId: "" });
      entries.push(bytes);
      return machine.apply(entries.length, bytes);
    },
  };
}

/** Applies entries to a new state machine and returns its state. */
export function applyAll(entries: readonly Uint8Array[]): Store {
  const machine = new StateMachine(new Store());
  entries.forEach((bytes, at) => machine.apply(at + 1, bytes));
  return machine.store;
}
