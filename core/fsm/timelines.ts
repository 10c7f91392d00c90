import { ok, type Result } from "#core/base";
import { Timeline, type TimelineEvent } from "#core/model";
import { empty, type InferFields, int, list, ref, struct } from "#core/schema";
import { jobShareOf, type Store } from "#core/store";
import { encodeBinary } from "#core/wire";
import type { Applying, Outcome } from "./outcome.ts";

// All servers must apply the same limits, so changing one of them needs a new type of entry.
export const TIMELINE_BYTES_MAX = 16 * 1024;
/** The maximum size of the timelines of one kind, for one job and for the whole region. */
export const JOB_TIMELINES_BYTES_MAX = 256 * 1024;
export const REGION_TIMELINES_BYTES_MAX = 16 * 1024 * 1024;
/** The maximum number of expired timelines of each kind that one entry removes. */
const EXPIRED_AT_ONCE = 100;

const KINDS = ["deployment", "allocation"] as const;

const updateFields = {
  /** The events of a deployment are added to its timeline. The timeline of an allocation is replaced. */
  timelines: list(
    1,
    ref.of(() => Timeline),
  ),
  /** Timelines that have not changed since this time are removed. */
  keptSinceMs: int(2),
};

export const timelineCommandTypes = {
  timelinesUpdate: { number: 350, payload: struct("TimelinesUpdate", updateFields) },
} as const;

export const timelineRules = { timelinesUpdate: update };

function update(applying: Applying, { timelines, keptSinceMs }: InferFields<typeof updateFields>): Result<Outcome> {
  const { store } = applying;
  for (let round = 0; round < EXPIRED_AT_ONCE; round++)
    for (const expired of oldestExpired(store, keptSinceMs)) store.timelines.delete(expired);
  for (const timeline of timelines ?? [])
    if (timeline.namespace === "default" || store.namespaces.get(timeline.namespace)) put(applying, timeline);
  return ok({});
}

/** Returns the oldest timeline of each kind, if it has expired. */
export function oldestExpired({ timelines }: Store, keptSinceMs: number): Timeline[] {
  return KINDS.flatMap((kind) => timelines.oldestOf(kind) ?? []).filter((each) => each.modifyTimeMs < keptSinceMs);
}

function put({ store: { timelines }, index, timeMs }: Applying, added: Timeline): void {
  const known = timelines.rows.get(added.id);
  const indexes = { createIndex: known?.createIndex ?? index, modifyIndex: index, modifyTimeMs: timeMs };
  const timeline = trimmedTimeline({ ...(known?.kind === "deployment" ? continued(known, added) : added), ...indexes });
  if (!timeline) return;
  timelines.put(timeline);
  const limits = new Map([
    [jobShareOf(timeline), JOB_TIMELINES_BYTES_MAX],
    [timeline.kind, REGION_TIMELINES_BYTES_MAX],
  ]);
  for (const [share, bytesMax] of limits) {
    const victim = (): Timeline | false | undefined => timelines.bytesOf(share) > bytesMax && timelines.oldestOf(share);
    for (let oldest = victim(); oldest; oldest = victim()) timelines.delete(oldest);
  }
}

/**
 * Appends new events to a timeline. Duplicates are skipped, because the leader repeats a write if it has not learned
 * the outcome.
 */
function continued(known: Timeline, added: Timeline): Timeline {
  const keyOf = ({ timeMs, type, subject, message }: TimelineEvent): string => [timeMs, type, subject, message].join();
  const events = new Map([...(known.events ?? []), ...(added.events ?? [])].map((event) => [keyOf(event), event]));
  return { ...added, events: [...events.values()], omittedEvents: known.omittedEvents + added.omittedEvents };
}

/**
 * Makes a timeline fit into its limit, or returns undefined if that is impossible. The first and the last event stay.
 * The function drops reports of progress first, and then the oldest of the remaining events.
 */
export function trimmedTimeline(timeline: Timeline): Timeline | undefined {
  const sizeOf = (measured: Timeline): number => encodeBinary(Timeline, measured).length;
  // The margin is for `omittedEvents`, which may become longer.
  let excessBytes = sizeOf(timeline) - TIMELINE_BYTES_MAX + 16;
  if (excessBytes <= 0) return timeline;
  const [events, blankBytes] = [timeline.events ?? [], sizeOf(empty(Timeline, { events: [] }))];
  const rankOf = ({ type }: TimelineEvent): number => (type === "Progress" ? 0 : 1);
  const dropped = new Set<TimelineEvent>();
  for (const event of events.slice(1, -1).toSorted((left, right) => rankOf(left) - rankOf(right))) {
    if (excessBytes <= 0) break;
    dropped.add(event);
    excessBytes -= sizeOf(empty(Timeline, { events: [event] })) - blankBytes - 2;
  }
  const omittedEvents = timeline.omittedEvents + dropped.size;
  const trimmed = { ...timeline, events: events.filter((event) => !dropped.has(event)), omittedEvents };
  return [trimmed, { ...trimmed, logs: null }].find((each) => sizeOf(each) <= TIMELINE_BYTES_MAX);
}
