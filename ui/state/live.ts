import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { ALL_REGIONS, type EndpointName } from "#core/api";
import { Attention } from "#core/model";
import type { Struct } from "#core/schema";
import type { Mode, Question } from "../link/messages.ts";
import { pause } from "../link/source.ts";
import { type App, useApp, useRegion } from "./app.ts";
import type { Session } from "./session.ts";
import { type Live, loading, type RegionRows } from "./store.ts";

/** The time that a region has for its answer to a query for all regions. */
const DEADLINE = "2s";
const FIRST_ANSWER_MS = 100;

type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

export interface LiveOptions {
  readonly params?: Parameters;
  readonly query?: Parameters;
  /** Further parameters in their escaped form, for those that must be repeated. */
  readonly search?: string;
  /** By default, this is the region that the address names. */
  readonly region?: string;
  readonly mode?: Mode;
  /** If this is set, the answer is read once for each revision instead of being followed. */
  readonly revision?: string | number;
  readonly isMap?: boolean;
  readonly isSkipped?: boolean;
}

const skipped: Live<never> = { ...loading, isLoading: false };

function questionOf(session: Session, name: EndpointName, options: LiveOptions, pageRegion: string): Question {
  const { params = {}, query, search = "", region = pageRegion, mode, revision, isMap } = options;
  const deadline = region === ALL_REGIONS ? DEADLINE : undefined;
  const path = session.reads.pathOf(name, { params, query: { ...query, region, deadline } }) + search;
  const usual: Mode = revision === undefined ? "live" : "once";
  return { path, token: session.secret.value, mode: mode ?? usual, isMap, revision: revision?.toString() };
}

/** Returns the answers of several requests to one endpoint, and renders the component again when one changes. */
export function useEachLive<T>(name: EndpointName, noun: Struct<T>, requests: readonly LiveOptions[]): Live<T>[] {
  const { store, session } = useApp();
  const pageRegion = useRegion();
  const questions = requests.map((each) => (each.isSkipped ? null : questionOf(session, name, each, pageRegion)));
  const entries = useMemo(() => questions.map((each) => each && store.entry(each, noun)), [JSON.stringify(questions)]);
  useLayoutEffect(() => {
    const releases = entries.map((entry) => entry?.hold());
    return () => releases.forEach((release) => release?.());
  }, [entries]);
  return entries.map((entry) => entry?.state.value ?? skipped);
}

/** Returns the current answer of an endpoint. A new revision replaces the previous one only once it has arrived. */
export function useLive<T>(name: EndpointName, noun: Struct<T>, options: LiveOptions = {}): Live<T> {
  const [live = skipped] = useEachLive(name, noun, [options]);
  const subject = JSON.stringify([useApp().session.secret.value, useRegion(), { ...options, revision: 0 }]);
  const shown = useRef({ subject, live });
  const isPending = live.isLoading || (live.regions.length === 0 && live.failure?.code === "unavailable");
  if (!isPending || shown.current.subject !== subject || shown.current.live.rows.length === 0)
    shown.current = { subject, live };
  return shown.current.live;
}

export function useAttention(): Live<Attention> {
  return useLive("attention.read", Attention, { region: ALL_REGIONS });
}

/**
 * Waits briefly for the answer of `useAttention`, because a first frame without it would only delay the one with it.
 * Resolves with the function that lets go of the answer.
 */
export async function holdAttention({ store, session }: App): Promise<() => void> {
  const entry = store.entry(questionOf(session, "attention.read", {}, ALL_REGIONS), Attention);
  const release = entry.hold();
  const { promise, resolve } = Promise.withResolvers<void>();
  const unsubscribe = entry.state.subscribe(({ isLoading }) => isLoading || resolve());
  await Promise.race([promise, pause(FIRST_ANSWER_MS)]).finally(unsubscribe);
  return release;
}

/** Returns what needs attention in the region of the page, together with the state of that region. */
export function useRegionAttention(): RegionRows<Attention> | undefined {
  const [named, { homeRegion }] = [useRegion(), useApp()];
  return useAttention().regions.find(({ region }) => region === (named || homeRegion));
}

/** A row of an answer from all regions. */
export interface Placed<T> {
  readonly row: T;
  readonly region: string;
  readonly isOld: boolean;
}

export function placedRows<T, R>({ regions }: Live<T>, select: (rows: readonly T[]) => readonly R[]): Placed<R>[] {
  return regions.flatMap(({ region, status, rows }) =>
    select(rows).map((row) => ({ row, region, isOld: status !== "current" })),
  );
}
