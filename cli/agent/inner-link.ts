import { ok, type Result } from "#core/base";
import type { Node } from "#core/model";
import { RpcLink, type ServerLink } from "#client/link";
import { answeringFor, type ClientNode } from "#client/node";
import type { DiskRelay } from "#server/nodes";
import { MovableLink } from "./movable-link.ts";
import { inProcessLink } from "./server-link.ts";
import type { Machine, ServerPart } from "./server-part.ts";

export interface InnerLink {
  readonly link: ServerLink;
  close(): void;
}

interface Parts {
  readonly region: string;
  readonly server: ServerPart;
  readonly disks: DiskRelay;
  readonly client: () => ClientNode | undefined;
}

/**
 * Connects the client inside a server agent. The client calls its server directly as long as the region has no other
 * server. Otherwise it connects like any other client, and so also works while its own server finds no leader.
 */
export function openInnerLink(
  { region, server, disks, client }: Parts,
  { timers, random, logger, rpcTls }: Machine,
): InnerLink {
  // Restarts the in-process watch, because the node has to receive all its allocations again after a snapshot is
  // restored. If the snapshot does not contain the node, the watch restarts again once the node has registered.
  const watchAgain = (): void => void (link.current === remote || link.moveTo(link.current));
  const link: MovableLink = new MovableLink(inProcessLink(server, disks, watchAgain));
  const remote = new RpcLink({
    tls: rpcTls,
    servers: [server.peers.address],
    region,
    introductionToken: (node) => introductionOf(node, server),
    ...answeringFor(client, logger.child("client")),
    timers,
    random,
    logger: logger.child("link"),
  });
  const moveIfNotAlone = (): void => {
    if (!server.route.isAlone && link.current !== remote) link.moveTo(remote);
  };
  moveIfNotAlone();
  server.consensus.onLeadership(moveIfNotAlone);
  server.consensus.onRestored(watchAgain);
  return { link, close: () => remote.close() };
}

/** Lets other servers vouch for their own clients, so that operators need not create introduction tokens for them. */
export function answerIntroductions({ peers, identities }: ServerPart): void {
  peers.answer("introduce-node", ({ nodePool, name }) => identities.introduce(nodePool, name, 0));
}

async function introductionOf(
  { id, nodePool, name }: Node,
  { consensus, membership, peers }: ServerPart,
): Promise<Result<string>> {
  if (consensus.store.nodes.get(id)?.nodePool === nodePool) return ok("");
  // A new region has no leader until enough servers have started.
  await consensus.current();
  return peers.call(membership.leaderAddress() ?? peers.address, "introduce-node", { nodePool, name });
}
