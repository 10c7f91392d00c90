/**
 * Compares the commit rate of a single Raft voter with the write rate of a simple log. Both have the same number of
 * clients, and they run alternately for half a second each, on the disk that holds this checkout. Entries have 256
 * bytes, and the state machine does nothing. A second figure shows how much encoding and applying commands adds; it has
 * no goal.
 */
import { join } from "node:path";
import { StateMachine } from "#core/fsm";
import { Store } from "#core/store";
import type { Consensus } from "#server/consensus";
import { ENTRY_BYTES, entryWrites, idleMachine, openConsensus, type Write, writeRate } from "./bare-consensus.ts";
import { withDataFolder } from "./data-folder.ts";
import { report } from "./ratio.ts";
import { RawLog } from "./raw-log.ts";

const SLICE_MS = 500;
const PAIRS = 9;
const OUTSTANDING = [1, 64, 512];

export function commits(): Promise<boolean> {
  return withDataFolder(measureIn);
}

async function measureIn(folder: string): Promise<boolean> {
  const raw = new RawLog(join(folder, "raw"), ENTRY_BYTES, Math.max(...OUTSTANDING));
  const idle = await openConsensus(join(folder, "idle"), idleMachine());
  const applying = await openConsensus(join(folder, "applying"), new StateMachine(new Store()));
  try {
    await Promise.all([idle.consensus.current(), applying.consensus.current()]);
    return await compare(raw, entryWrites(idle.consensus), commandWrites(applying.consensus));
  } finally {
    raw.close();
    await Promise.all([idle.close(), applying.close()]);
  }
}

async function compare(raw: RawLog, writeEntry: Write, writeCommand: Write): Promise<boolean> {
  let isMet = true;
  for (const outstanding of OUTSTANDING) {
    const entries: number[] = [];
    const commands: number[] = [];
    for (let pair = 0; pair < PAIRS; pair++) {
      const rawRate = await raw.run(outstanding, SLICE_MS);
      entries.push((await writeRate(writeEntry, outstanding, SLICE_MS)) / rawRate);
      commands.push((await writeRate(writeCommand, outstanding, SLICE_MS)) / rawRate);
    }
    const name = `÷ raw log, ${outstanding} outstanding`;
    isMet = report({ name: `commits/s ${name}`, values: entries, atLeast: 0.4 }) && isMet;
    report({ name: `commands encoded, committed and applied/s ${name}`, values: commands });
  }
  return isMet;
}

function commandWrites(consensus: Consensus): Write {
  const requestId = "r".repeat(ENTRY_BYTES - 24);
  return () => consensus.propose({ name: "evaluationUpdate", payload: { evaluations: [] } }, requestId);
}
