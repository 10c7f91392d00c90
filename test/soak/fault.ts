import type { Prng } from "#core/base";
import type { Figures } from "./figures.ts";

/** One repetition of a fault. It has its own folder, and random numbers that depend only on its seed. */
export interface Trial {
  readonly folder: string;
  readonly random: Prng;
  /** The number of times that the takeover trial kills the agent. */
  readonly kills: number;
  /** Overrides the default number of rounds of a fault that has rounds. */
  readonly rounds: number | undefined;
  readonly figures: Figures;
  /**
   * Registers a cleanup, which runs when the trial has ended, whatever its outcome. The last one that was registered
   * runs first.
   */
  readonly afterwards: (cleanup: () => Promise<unknown> | void) => void;
}

export interface Fault {
  readonly name: string;
  /** Describes the fault and the state that must hold afterwards. */
  readonly what: string;
  /** Whether the fault takes so long that it runs only if `-only` selects it. */
  readonly isLong?: boolean;
  /**
   * Runs one trial. Throws an error if something that was acknowledged is lost, if a task is killed or runs twice, or
   * if the agent does not say what happened.
   */
  run(trial: Trial): Promise<void>;
}

/** A trial throws this if it cannot run on this machine. */
export class Skip extends Error {}
