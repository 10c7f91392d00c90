import type { Prng } from "#core/base";
import type { Figures } from "./figures.ts";

/** One repetition of a fault. It has its own folder, and random numbers that depend only on its seed. */
export interface Trial {
  readonly folder: string;
  readonly random: Prng;
  /** The number of rounds, for a fault that kills an agent again and again. */
  readonly kills: number;
  /** Replaces the number of rounds that a fault of a region has by default. */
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
  /** A long trial runs only if `-only` names it. */
  readonly isLong?: boolean;
  /**
   * Throws an error if something that was acknowledged is lost, if a task is killed or runs twice, or if the agent does
   * not say what happened.
   */
  run(trial: Trial): Promise<void>;
}

/** A trial throws this if it cannot run on this machine. */
export class Skip extends Error {}
