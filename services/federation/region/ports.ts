import type { Duplex } from "node:stream";
import type { Clock, Logger, Result, Timers } from "#core/base";
import type { RegionDirectory } from "#federation/membership";

/** The services that a server offers to other regions. */
export type RegionService = "region-messages" | "region-http";

/** Authenticated streams of messages between servers. `Incoming` is the type of the streams that others have opened. */
interface PeersPort<Incoming> {
  open(address: string, service: RegionService, region: string): Promise<Result<Duplex>>;
  /** Requires a new handshake with each server of the region before the next stream to that server opens. */
  doubt(region: string): void;
  serve(service: RegionService, accept: (stream: Incoming, caller: { readonly region: string }) => void): void;
}

/** The leadership of this server's region. */
interface LeadershipPort {
  /** The RPC address of the leader, which may be this server. */
  readonly address: () => string | undefined;
  readonly isHere: () => boolean;
  /** Succeeds if this server leads, and a majority has just confirmed that. */
  readonly confirm: () => Promise<Result<unknown>>;
  /** Calls `end` when this server stops leading. The returned function cancels that. */
  readonly atEndOfTerm: (end: () => void) => () => void;
}

export interface RegionPorts<Incoming extends Duplex = Duplex> {
  readonly directory: RegionDirectory;
  readonly peers: PeersPort<Incoming>;
  readonly leadership: LeadershipPort;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}
