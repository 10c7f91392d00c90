import { randomBytes } from "node:crypto";
import { orThrow } from "#core/base";
import { type AgentProcess, until } from "./agent-process.ts";

/** Downloads a snapshot. With `isStale`, it contains the state of the server at `address` instead of the leader's. */
export async function saveSnapshot(address: string, isStale = false): Promise<Buffer> {
  const answer = await fetch(`${address}/v1/operator/snapshot${isStale ? "?stale" : ""}`);
  if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
  return Buffer.from(await answer.arrayBuffer());
}

export async function restoreSnapshot(address: string, archive: Uint8Array, query = ""): Promise<void> {
  const answer = await fetch(`${address}/v1/operator/snapshot${query}`, { method: "PUT", body: archive });
  if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}; ${answer.headers.get("x-drover-hint")}`);
}

export async function hashOfSnapshot(archive: Uint8Array): Promise<number> {
  // Most tests never need these modules, which take long to load.
  const [{ stateHash }, { inspectArchive }] = await Promise.all([import("#core/fsm"), import("#server/backup")]);
  return stateHash(orThrow(await inspectArchive([archive])).store);
}

export async function hashOfServer(address: string): Promise<number> {
  return hashOfSnapshot(await saveSnapshot(address, true));
}

/** Writes the variable `filler` until the server has a Raft snapshot that contains all earlier writes. */
export async function writeUntilSnapshot(agent: AgentProcess): Promise<void> {
  const indexOf = async (name: string): Promise<number> =>
    Number((await agent.call<{ stats: { raft: Record<string, string> } }>("/v1/agent/self")).stats.raft[name]);
  const write = (): Promise<unknown> =>
    agent.call("/v1/var/filler", { Items: { value: randomBytes(20_000).toString("hex") } });
  await write();
  const index = await indexOf("last_log_index");
  await until(
    "a snapshot",
    () => write().then(async () => (await indexOf("last_snapshot_index")) >= index),
    undefined,
    0,
  );
}
