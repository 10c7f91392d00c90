import { err, ok } from "#core/base";
import { MESH_SUBJECTS_MAX } from "#core/model";
import type { WatchKey } from "#core/store";
import { type ExchangePorts, followMessage, WAIT_MS } from "./ports.ts";

/** Answers the leaders of other regions as soon as one of the subjects that they follow differs from their copy. */
export function serveSubjects(ports: ExchangePorts): void {
  const { regions, clock } = ports;
  regions.answer(followMessage, async ({ rules, subjects }, { from, signal }) => {
    // With other rules, a namespace of the same name may belong to another team, whose jobs could pose as this one's.
    if (rules === "" || rules !== ports.rules())
      return err("denied", `the regions ${from} and ${regions.own} do not share their access rules`, {
        hint: "give their servers the same authoritative_region",
      });
    if ((subjects?.length ?? 0) > MESH_SUBJECTS_MAX)
      return err("too_large", `a region can follow at most ${MESH_SUBJECTS_MAX} subjects`);
    for (const endMs = clock.monotonicMs() + WAIT_MS; ; ) {
      const { items, watch } = ports.news(subjects ?? []);
      const leftMs = endMs - clock.monotonicMs();
      if (items.length > 0 || leftMs <= 0 || signal.aborted) return ok({ news: `[${items.join(",")}]` });
      await nextChange(watch, leftMs, signal, ports);
    }
  });
}

function nextChange(
  keys: readonly WatchKey[],
  limitMs: number,
  signal: AbortSignal,
  { watches, timers }: ExchangePorts,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      leave();
      timer.cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const leave = watches.park(keys, end);
    const timer = timers.after(Math.ceil(limitMs), end);
    signal.addEventListener("abort", end);
  });
}
