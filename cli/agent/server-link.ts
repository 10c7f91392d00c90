import { packReport, PushReader, splitPush } from "#core/rpc";
import type { AllocationBatch, NodeCredentials, ServerLink } from "#client/link";
import type { DiskRelay, Nodes } from "#server/nodes";
import type { ServerPart } from "./server-part.ts";

/** Connects a client to the server in the same process. */
export function inProcessLink(
  { nodes, identities }: ServerPart,
  disks: DiskRelay,
  registeredAnew: () => void,
): ServerLink {
  let [nodeId, secretId] = ["", ""];
  const reveal = ({ secretId: secret }: NodeCredentials): string => secret.reveal("authenticate");
  return {
    async register(node) {
      nodeId = node.id;
      secretId = node.secretId.reveal("authenticate");
      const lease = await nodes.register(node, { acceptsPending: true });
      if (lease.ok && !lease.value.known) registeredAnew();
      return lease;
    },
    heartbeat: (beat) => nodes.heartbeat(beat.nodeId, reveal(beat), beat.status),
    updateAllocations: (updates) => nodes.report(nodeId, secretId, updates.map(packReport)),
    signIdentity: (request) => identities.sign(request),
    askForDisk: (request, signal) => disks.answer(request, signal),
    watchAllocations: (credentials, onBatch) => watch(nodes, credentials.nodeId, reveal(credentials), onBatch),
  };
}

/**
 * Delivers the allocations of a node. They are encoded as messages here too, so that this client gets exactly the same
 * data as clients on other machines.
 */
function watch(nodes: Nodes, nodeId: string, secretId: string, onBatch: (batch: AllocationBatch) => void): Disposable {
  const reader = new PushReader();
  const watching = nodes.watch(nodeId, secretId, (changes) => {
    for (const part of splitPush(changes)) {
      const batch = reader.read(part);
      if (batch.ok && batch.value) onBatch(batch.value);
    }
  });
  const dispose = async (): Promise<void> => {
    const watched = await watching;
    if (watched.ok) watched.value[Symbol.dispose]();
  };
  return { [Symbol.dispose]: () => void dispose() };
}
