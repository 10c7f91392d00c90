import { err, type Result } from "#core/base";
import { HostVolume } from "#core/model";
import { CsiAnswer, type OpenRequest, parseNodeAnswer } from "#core/rpc";
import type { Struct } from "#core/schema";
import { decodeJson } from "#core/wire";
import { Csi } from "#server/csi";
import { type ClientsPort, textOf } from "#server/http";
import { HostVolumes } from "#server/volumes";
import type { Machine, ServerPart } from "./server-part.ts";

/**
 * The time limit for a node's answer. The node may have to wait a minute for an earlier run of the volume plugin, and
 * another minute for the new one. A CSI plugin has two minutes for a call.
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
    askNode: (volume) => askNode(clients, volume.nodeId, { volume }, HostVolume),
  });
}

export function openCsi({ consensus, keyring }: ServerPart, clients: ClientsPort, machine: Machine): Csi {
  const csi = new Csi({
    ...machine,
    logger: machine.logger.child("csi"),
    cipher: keyring,
    store: () => consensus.store,
    propose: (command) => consensus.propose(command),
    isConnected: (nodeId) => clients.isConnected(nodeId),
    askNode: (nodeId, call) => askNode(clients, nodeId, { csi: call }, CsiAnswer),
  });
  keyring.addUser(csi.secrets);
  consensus.onApplied((changes) => csi.changed(changes));
  consensus.onRestored(() => csi.lead(consensus.leadership.isEstablished));
  consensus.onLeadership(({ isEstablished }) => csi.lead(isEstablished));
  return csi;
}

async function askNode<T>(
  clients: ClientsPort,
  nodeId: string,
  request: Partial<OpenRequest>,
  noun: Struct<T>,
): Promise<Result<T>> {
  const text = await textOf(await clients.ask(nodeId, request, AbortSignal.timeout(ANSWER_TIMEOUT_MS)));
  if (!text.ok) return text;
  const parsed = parseNodeAnswer(text.value);
  if (!parsed.ok && parsed.failure.code === "too_large") return parsed;
  const answer = parsed.ok ? decodeJson(noun, parsed.value) : parsed;
  return answer.ok ? answer : err("unavailable", "the connection ended before the answer was complete");
}
