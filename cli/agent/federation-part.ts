import type { Duplex } from "node:stream";
import { ok } from "#core/base";
import { RegionDirectory } from "#federation/membership";
import { RegionMessenger, type Regions, RegionStreams } from "#federation/region";
import type { LeaderRoute } from "#server/forwarding";
import type { HttpPorts } from "#server/http";
import type { ByteStream } from "#server/rpc";
import type { ClusterPart } from "./cluster-part.ts";
import type { Machine } from "./machine.ts";

export interface FederationPart {
  readonly regions: Regions;
  /** The streams that carry HTTP requests between regions. */
  readonly regionStreams: RegionStreams<ByteStream>;
}

type Parts = Pick<ClusterPart, "consensus" | "peers" | "membership"> & { readonly route: LeaderRoute };

/** Connects this server with the other regions. The simulator runs this too, so it must do no input or output. */
export function openFederation(
  region: string,
  { consensus, peers, membership, route }: Parts,
  { clock, timers, logger }: Pick<Machine, "clock" | "timers" | "logger">,
): FederationPart {
  const directory = new RegionDirectory(region);
  const { wan } = membership;
  directory.update(wan?.servers ?? []);
  wan?.pool.onChange(() => directory.update(wan.servers));
  const leadership = {
    address: () => membership.leaderAddress(),
    isHere: () => consensus.leadership.isEstablished,
    confirm: () => route.confirm(),
    atEndOfTerm: (end: () => void) => route.atEndOfTerm(end),
  };
  const ports = { directory, leadership, clock, timers, logger: logger.child("regions") };
  const regionStreams = new RegionStreams<ByteStream>({ ...ports, peers });
  return { regions: new RegionMessenger({ ...ports, streams: regionStreams }), regionStreams };
}

/**
 * Returns the function that the HTTP API uses to connect to a region. For the local region, it calls `connectHere`,
 * which connects to the API of this agent.
 */
export function regionConnector(
  { regions, regionStreams }: FederationPart,
  connectHere: (callerAddress: string) => Duplex,
): HttpPorts["connectToRegion"] {
  return async (region, callerAddress, options) =>
    region === regions.own
      ? ok(connectHere(callerAddress))
      : regionStreams.open(region, "region-http", Buffer.from(callerAddress), options);
}
