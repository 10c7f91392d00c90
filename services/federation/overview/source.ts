import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { err, ok } from "#core/base";
import { encodeBinary } from "#core/wire";
import { type ListName, OVERVIEW_BYTES_MAX, overviewMessage, type OverviewPorts, REFRESH_MS, Rows } from "./ports.ts";

const ROWS_PER_TURN = 500;

interface Content {
  readonly packed: Uint8Array;
  readonly isTruncated: boolean;
}

interface Built {
  readonly index: number;
  readonly atMs: number;
  readonly content: Promise<Content>;
}

/**
 * Serves the lists of this region to the servers of other regions. Each list is built at most once per `REFRESH_MS`, no
 * matter how many servers ask for it.
 */
export function serveOverviews(ports: OverviewPorts): void {
  const { regions, clock } = ports;
  const latest = new Map<ListName, Built>();
  regions.answer(overviewMessage, async ({ list, rules, knownIndex }) => {
    // The requesting server decides which users see the rows. It can do that only if it has the same tokens and
    // policies as this region.
    if (rules === "" || rules !== ports.rules()) return err("denied", "the regions do not share their rules");
    const { index, rows } = ports.read(list);
    const nowMs = clock.monotonicMs();
    let built = latest.get(list);
    if (!built || (built.index !== index && nowMs - built.atMs >= REFRESH_MS))
      latest.set(list, (built = { index, atMs: nowMs, content: pack(rows, ports) }));
    const { packed, isTruncated } = await built.content;
    const ageMs = built.index === index ? 0 : Math.round(nowMs - built.atMs);
    return ok({ index: built.index, ageMs, isTruncated, packed: built.index === knownIndex ? null : packed });
  });
}

async function pack(all: Iterable<Uint8Array>, { nextTurn }: OverviewPorts): Promise<Content> {
  const rows: Uint8Array[] = [];
  let bytes = 0;
  for (const row of all) {
    bytes += row.length;
    if (bytes > OVERVIEW_BYTES_MAX) break;
    if (rows.push(row) % ROWS_PER_TURN === 0) await nextTurn();
  }
  return { packed: await promisify(gzip)(encodeBinary(Rows, { rows })), isTruncated: bytes > OVERVIEW_BYTES_MAX };
}
