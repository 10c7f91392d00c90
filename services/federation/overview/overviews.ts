import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { backoffMs, type TimerHandle } from "#core/base";
import { decodeBinary } from "#core/wire";
import {
  type ListName,
  listNames,
  OVERVIEW_BYTES_MAX,
  overviewMessage,
  type OverviewPorts,
  REFRESH_MS,
  Rows,
} from "./ports.ts";
import { serveOverviews } from "./source.ts";

const TIMEOUT_MS = 10_000;
const BACKOFF = { firstMs: 1000, longestMs: REFRESH_MS };

interface Copy {
  readonly rules: string;
  readonly index: number;
  /** The last time at which the copy is known to have been current. */
  readonly atMs: number;
  readonly isTruncated: boolean;
  readonly packed: Uint8Array;
}

/** One list of another region, and the state of its polling. */
interface Followed {
  readonly region: string;
  readonly list: ListName;
  copy?: Copy | undefined;
  failures: number;
  /** The timer for the next poll. It is undefined while a poll is in progress. */
  timer?: TimerHandle | undefined;
}

interface Overview {
  readonly ageMs: number;
  readonly isTruncated: boolean;
  readonly rows: () => Promise<readonly Uint8Array[]>;
}

/** Polls the other regions for their lists, and answers their polls. It runs on every server. */
export class Overviews {
  readonly #ports: OverviewPorts;
  readonly #followed = new Map<string, readonly Followed[]>();
  #isClosed = false;

  constructor(ports: OverviewPorts) {
    this.#ports = ports;
    serveOverviews(ports);
    ports.regions.onChange((region) => this.#changed(region));
    for (const region of ports.regions.names()) this.#changed(region);
  }

  /**
   * Returns the last known list of a region, but only if it was fetched under the shared rules that this region uses
   * now.
   */
  get(region: string, name: ListName): Overview | undefined {
    const copy = this.#followed.get(region)?.find(({ list }) => list === name)?.copy;
    if (copy?.rules !== this.#ports.rules()) return undefined;
    const ageMs = this.#ports.clock.monotonicMs() - copy.atMs;
    return { ageMs, isTruncated: copy.isTruncated, rows: () => unpack(copy.packed) };
  }

  close(): void {
    this.#isClosed = true;
    for (const region of this.#followed.keys()) this.#changed(region);
  }

  #changed(region: string): void {
    const { regions } = this.#ports;
    const known = this.#followed.get(region);
    for (const { timer } of known ?? []) timer?.cancel();
    if (this.#isClosed || region === regions.own || !regions.names().includes(region))
      return void this.#followed.delete(region);
    const lists = known ?? listNames.map((list): Followed => ({ region, list, failures: 0 }));
    this.#followed.set(region, lists);
    for (const followed of lists) if (!known || followed.timer) this.#schedule(followed, 0);
  }

  #schedule(followed: Followed, delayMs: number): void {
    followed.timer = this.#ports.timers.after(delayMs, () => void this.#poll(followed));
  }

  async #poll(followed: Followed): Promise<void> {
    followed.timer = undefined;
    const isAnswered = await this.#refresh(followed);
    if (isAnswered) followed.failures = 0;
    const pauseMs = isAnswered ? REFRESH_MS : backoffMs(BACKOFF, followed.failures++, this.#ports.random);
    if (this.#followed.get(followed.region)?.includes(followed)) this.#schedule(followed, pauseMs);
  }

  async #refresh(followed: Followed): Promise<boolean> {
    const { regions, clock, logger } = this.#ports;
    const { region, list, copy } = followed;
    const [rules, atMs] = [this.#ports.rules(), clock.monotonicMs()];
    if (rules === "") return false;
    const request = { list, rules, knownIndex: copy?.index ?? -1 };
    const answer = await regions.send(region, overviewMessage, request, { timeoutMs: TIMEOUT_MS });
    if (!answer.ok) {
      if (answer.failure.code === "denied") followed.copy = undefined;
      return false;
    }
    const { index, ageMs, isTruncated } = answer.value;
    const packed = index === copy?.index ? copy.packed : answer.value.packed;
    if (!packed || packed.length > 2 * OVERVIEW_BYTES_MAX) return false;
    followed.copy = { rules, index, atMs: atMs - ageMs, isTruncated, packed };
    if (!copy) logger.log("info", `received the first overview of the ${list} of region ${region}`);
    return true;
  }
}

/** Decompresses and decodes a list. The size limit is doubled to leave room for the length prefixes of the rows. */
async function unpack(packed: Uint8Array): Promise<readonly Uint8Array[]> {
  const decoded = decodeBinary(Rows, await promisify(gunzip)(packed, { maxOutputLength: 2 * OVERVIEW_BYTES_MAX }));
  return (decoded.ok ? (decoded.value.rows ?? []) : []).filter((row) => row !== null);
}
