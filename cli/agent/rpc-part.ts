import type { Duplex } from "node:stream";
import { ok, type Result } from "#core/base";
import { answerRequest, type ClientNode } from "#client/node";
import { acceptRelays, NodeGate } from "#server/forwarding";
import { DiskRelay } from "#server/nodes";
import { answerDiskCall, HttpTunnel, NodeStreams, RpcServer } from "#server/rpc";
import type { AgentOptions } from "./options.ts";
import type { Machine, ServerPart } from "./server-part.ts";

/** The RPC server of this agent. */
export interface RpcPart {
  readonly streams: NodeStreams;
  readonly disks: DiskRelay;
  close(): void;
}

/** Listens on the RPC port. `connected` is called for HTTP connections that arrive through it. */
export async function openRpc(
  options: AgentOptions,
  { nodes, identities, consensus, peers, membership, route, regionStreams }: ServerPart,
  client: () => ClientNode | undefined,
  { timers, random, logger, rpcTls, telemetry }: Machine,
  connected: (socket: Duplex) => void,
): Promise<Result<RpcPart>> {
  const log = logger.child("rpc");
  const servers = () => (route.isAlone ? undefined : membership.servers().map(({ address }) => address));
  const streams = new NodeStreams({ nodes, identities, servers, region: options.region, timers, random, logger: log });
  const disks = new DiskRelay({
    store: () => consensus.store,
    identify: (nodeId, secretId) => nodes.identify(nodeId, secretId),
    ask(nodeId, nodeRequest, signal) {
      const own = client();
      return own?.node.id === nodeId
        ? answerRequest(own, nodeRequest, signal)
        : streams.ask(nodeId, nodeRequest, signal);
    },
  });
  const tunnel = new HttpTunnel(connected);
  const gate = new NodeGate(route, {
    nodeStream: (stream) => streams.accept(stream),
    heartbeats: (stream) => streams.acceptHeartbeats(stream),
    nodeCall: (stream) => streams.acceptCall(stream),
    disk: (stream) => void answerDiskCall(stream, disks, timers),
  });
  acceptRelays(
    peers,
    () => consensus.leadership.isEstablished,
    (kind, stream) => (kind === "http" ? tunnel.accept(stream) : gate.serve(kind, stream)),
  );
  regionStreams.serve("region-http", (stream, from, callerAddress) => {
    // Quotas are counted per address. Regions may use the same private addresses, so the name of the region is appended
    // to keep their callers apart.
    stream.remoteAddress = `${callerAddress.toString()}@${from}`;
    tunnel.accept(stream);
  });
  const server = new RpcServer({
    nodeStream(stream) {
      telemetry.metrics.count("nomad.nomad.rpc.accept_conn");
      gate.accept("nodeStream", stream);
    },
    nodeCall: (stream) => gate.accept("nodeCall", stream),
    disk: (stream) => gate.accept("disk", stream),
    http: (stream) => tunnel.accept(stream),
    peer: (stream) => void peers.accept(stream),
    timers,
    logger: log,
    tls: rpcTls,
    connectionsPerAddress: options.rpcConnectionsPerAddress,
  });
  const bound = await server.listen(options.rpcAddress, options.ports.rpc);
  return bound.ok ? ok({ streams, disks, close: () => server.close() }) : bound;
}
