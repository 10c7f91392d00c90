import { err, type Result } from "#core/base";
import { HostVolume } from "#core/model";
import { decodeJson, parseJson } from "#core/wire";
import { type ClientsPort, textOf } from "#server/http";
import { HostVolumes } from "#server/volumes";
import type { Machine, ServerPart } from "./server-part.ts";

/**
 * The time limit for a node's answer. The node may have to wait a minute for an earlier run of the volume plugin, and
 * another minute for the new one.
 */
const ANSWER_TIMEOUT_MS = 150_000;

export function openVolumes({ consensus }: ServerPart, clients: ClientsPort, machine: Machine): HostVolumes {
  return new HostVolumes({
    ...machine,
    logger: machine.logger.child("volumes"),
    store: () => consensus.store,
    propose: (command) => consensus.propose(command),
    isLeader: () => consensus.leadership.isEstablished,
    isConnected: (nodeId) => clients.isConnected(nodeId),
    askNode: (volume) => askNode(clients, volume),
  });
}

async function askNode(clients: ClientsPort, volume: HostVolume): Promise<Result<HostVolume>> {
  const text = await textOf(await clients.ask(volume.nodeId, { volume }, AbortSignal.timeout(ANSWER_TIMEOUT_MS)));
  if (!text.ok) return text;
  const parsed = parseJson(text.value);
  const answer = parsed.ok ? decodeJson(HostVolume, parsed.value) : parsed;
  return answer.ok ? answer : err("unavailable", "the connection ended before the answer was complete");
}
