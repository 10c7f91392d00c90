import { type Signal, signal } from "@preact/signals";
import { type Failure, ok, type Result } from "#core/base";
import type { Struct } from "#core/schema";
import { jsonReader } from "#core/wire";
import type { Link } from "../link/link.ts";
import type { Answer, Question, View } from "../link/messages.ts";

/** The time for which rows are decoded before the browser may draw a frame. */
const SLICE_MS = 6;

export interface RegionRows<T> extends Omit<View, "chunks"> {
  readonly rows: readonly T[];
}

/** The latest answer to a question. An object counts as a list with one row, and a missing one as an empty list. */
export interface Live<T> {
  readonly isLoading: boolean;
  readonly regions: readonly RegionRows<T>[];
  /** The rows of all regions. */
  readonly rows: readonly T[];
  readonly failure?: Failure | undefined;
}

export const loading: Live<never> = { isLoading: true, regions: [], rows: [] };

/** The answer to one question, which stays current while anybody holds it. */
export interface Entry<T> {
  readonly state: Signal<Live<T>>;
  /** Returns the function that lets go of the entry. */
  hold(): () => void;
}

/** The decoded answers that the components of a tab share. */
export class Store {
  readonly #link: Link;
  readonly #entries = new Map<string, Entry<unknown>>();

  constructor(link: Link) {
    this.#link = link;
  }

  entry<T>(question: Question, noun: Struct<T>): Entry<T> {
    const key = JSON.stringify(question);
    const known = this.#entries.get(key) as Entry<T> | undefined;
    if (known) return known;
    let [holders, cancel] = [0, (): void => undefined];
    const entry: Entry<T> = {
      state: signal<Live<T>>(loading),
      hold: () => {
        this.#entries.set(key, entry);
        if (holders++ === 0) cancel = this.#link.watch(question, decoderInto(entry.state, noun));
        return () => {
          if (--holders > 0) return;
          this.#entries.delete(key);
          cancel();
        };
      },
    };
    return entry;
  }
}

/** Decodes one answer at a time, and skips those that a newer one has replaced in the meantime. */
function decoderInto<T>(state: Signal<Live<T>>, noun: Struct<T>): (answer: Answer) => void {
  let [newest, queue]: [Answer | undefined, Promise<void>] = [undefined, Promise.resolve()];
  const show = async (answer: Answer): Promise<void> => {
    if (answer !== newest) return;
    const decoded = await decode(answer.views, noun);
    const regions = decoded.ok ? decoded.value : [];
    const failure = decoded.ok ? answer.failure : decoded.failure;
    state.value = { isLoading: false, regions, rows: regions.flatMap(({ rows }) => rows), failure };
  };
  return (answer) => {
    newest = answer;
    queue = queue.then(() => show(answer));
  };
}

async function decode<T>(views: readonly View[], noun: Struct<T>): Promise<Result<RegionRows<T>[]>> {
  const [read, regions]: [(json: unknown) => Result<T>, RegionRows<T>[]] = [jsonReader(noun), []];
  let endMs = performance.now() + SLICE_MS;
  for (const { chunks, ...view } of views) {
    const rows: T[] = [];
    for (const chunk of chunks) {
      if (performance.now() > endMs) endMs = await nextTask().then(() => performance.now() + SLICE_MS);
      for (const row of (JSON.parse(chunk) as unknown[]).map(read)) {
        if (!row.ok) return row;
        rows.push(row.value);
      }
    }
    regions.push({ ...view, rows });
  }
  return ok(regions);
}

/** A timer would not do, because browsers delay those of hidden tabs by up to a minute. */
function nextTask(): Promise<unknown> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.addEventListener("message", resolve);
    port1.start();
    port2.postMessage(undefined);
  }).finally(() => port1.close());
}
