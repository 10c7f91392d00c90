import { isDeepStrictEqual } from "node:util";
import { type Clock, failureOf, type Logger, type Timers } from "#core/base";
import type { DriverInfo, Node } from "#core/model";
import { type Driver, undetected } from "#client/driver/contract";

const EVERY_MS = 3_000;

export interface DriverWatch {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  node(): Node;
  changed(node: Node): void;
}

export async function examineDriver(driver: Driver, nowMs: number): Promise<DriverInfo> {
  const {
    description,
    taskSchema = "",
    ...found
  } = await driver.fingerprint().catch((cause: unknown) => undetected(failureOf(cause).message));
  return { ...found, healthDescription: description, updateTimeMs: nowMs, taskSchema };
}

/**
 * Examines a driver regularly, and reports the node's record whenever it changes. Each driver has its own timer, so a
 * daemon that hangs delays no other driver. Drivers that the client's options exclude are missing from the record, and
 * are not watched.
 */
export function watchDriver(driver: Driver, watch: DriverWatch): void {
  const { clock, timers, logger, signal } = watch;
  if (watch.node().drivers?.[driver.name] === undefined) return;
  const examine = async (): Promise<void> => {
    const found = await examineDriver(driver, clock.nowMs());
    if (signal.aborted) return;
    timer = timers.after(EVERY_MS, () => void examine());
    const node = watch.node();
    if (isDeepStrictEqual(found, { ...node.drivers?.[driver.name], updateTimeMs: found.updateTimeMs })) return;
    logger.log(found.healthy ? "info" : "warn", `driver ${driver.name}: ${found.healthDescription}`);
    watch.changed(withDriver(node, driver.name, found));
  };
  let timer = timers.after(EVERY_MS, () => void examine());
  signal.addEventListener("abort", () => timer.cancel());
}

function withDriver(node: Node, name: string, found: DriverInfo): Node {
  const outdated = node.drivers?.[name]?.attributes ?? {};
  const kept = Object.entries(node.attributes ?? {}).filter(([key]) => !Object.hasOwn(outdated, key));
  return {
    ...node,
    attributes: { ...Object.fromEntries(kept), ...found.attributes },
    drivers: { ...node.drivers, [name]: found },
  };
}
