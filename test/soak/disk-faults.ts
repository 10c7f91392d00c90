import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Prng } from "#core/base";
import { isSame } from "#client/process";
import {
  AgentProcess,
  freePorts,
  jobsOf,
  registerLargeJob,
  runLastingTask,
  SmallDisk,
  startWholeAgent,
  until,
} from "#test/support";
import { type Fault, Skip } from "./fault.ts";

const DISK_MIB = 12;

export const damagedIdentity: Fault = {
  name: "damaged-identity",
  what: "an agent is killed, its client/node.json is damaged, and an interrupted snapshot is left",
  async run({ folder, random, afterwards }) {
    const ports = await freePorts();
    const killed = await startWholeAgent(folder, ports);
    const task = await runLastingTask(killed, folder, "lasting");
    const before = await nodeIds(killed);
    await killed.kill();
    const identity = join(folder, "data/client/node.json");
    writeFileSync(identity, damaged(readFileSync(identity), random));
    const snapshot = join(folder, "data/server/snapshots/0000000000000007-0000000000000001.snap.tmp");
    writeFileSync(snapshot, "interrupted");
    const agent = await startWholeAgent(folder, ports);
    afterwards(() => agent.stop());
    // The API may answer before the output of the agent has been read.
    await until("the log names the damage", () => /node\.json .*; the agent continues without it/.test(agent.output));
    assert.deepEqual(await nodeIds(agent), before, "the node is another one");
    assert.ok(isSame(task), "the running task was killed");
    assert.ok(!existsSync(snapshot), "the interrupted snapshot is still there");
  },
};

/**
 * Truncates the content at a random byte, or changes a random byte. The last byte is left alone, because it is only a
 * newline.
 */
function damaged(content: Buffer, random: Prng): Buffer {
  const offset = random.below(content.length - 1);
  if (random.below(2) === 0) return content.subarray(0, offset);
  content[offset] = (content[offset] as number) ^ (1 + random.below(255));
  return content;
}

async function nodeIds(agent: AgentProcess): Promise<string[]> {
  return (await agent.call<{ ID: string }[]>("/v1/nodes")).map((node) => node.ID);
}

export const fullDisk: Fault = {
  name: "full-disk",
  what: "the disk under the server's log fills up and is freed again",
  async run({ folder, random, afterwards }) {
    const disk = SmallDisk.mount(join(folder, "disk"), DISK_MIB);
    if (typeof disk === "string") throw new Skip(`a small disk cannot be mounted here: ${disk}`);
    afterwards(() => disk.unmount());
    const data = join(disk.path, "data");
    mkdirSync(data);
    const start = (): Promise<AgentProcess> =>
      AgentProcess.start(["-dev", "-client=false", "-data-dir", data], folder, undefined, "health");
    const agent = await start();
    afterwards(() => agent.kill());
    const accepted: string[] = [];
    const register = async (): Promise<Response> => {
      const id = `job-${accepted.length}`;
      const answer = await registerLargeJob(agent, id);
      if (answer.ok) accepted.push(id);
      return answer;
    };
    for (let left = random.below(10); left > 0; left--) await register();
    disk.fill();
    const refused = await until("a write is refused", async () => {
      const answer = await register();
      return !answer.ok && answer;
    });
    assert.match(await refused.text(), /is full: writes are refused until there is room/);
    await until("the log says that the disk is full", () => agent.output.includes("is full"));
    assert.equal(agent.output.match(/is full/g)?.length, 1, "the log says once that the disk is full");
    disk.free();
    await until("writes are accepted again", async () => (await register()).ok);
    await agent.kill();
    const again = await start();
    afterwards(() => again.kill());
    assert.deepEqual((await jobsOf(again)).toSorted(), accepted.toSorted());
  },
};
