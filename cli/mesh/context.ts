import { createLogger, type LoggerOptions, systemClock, systemRandom, systemTimers } from "#cli/platform";
import type { MeshContext } from "#mesh/local";

/** Builds a `MeshContext` from the system's clock, timers and random numbers. The log goes to standard output. */
export function systemMesh(
  env: Readonly<Record<string, string | undefined>>,
  logging: Pick<LoggerOptions, "level" | "json">,
): MeshContext {
  const logger = createLogger({ ...logging, descriptor: 1, nowMs: () => systemClock.nowMs() });
  return { env, clock: systemClock, timers: systemTimers, random: systemRandom, logger };
}
