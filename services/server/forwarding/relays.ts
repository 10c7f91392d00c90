import type { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";
import type { Peers } from "#server/peers";
import type { ByteStream } from "#server/rpc";

const relayKinds = ["nodeStream", "heartbeats", "nodeCall", "disk", "http"] as const;
/**
 * A relay carries one RPC method, or bundles of heartbeats. Each kind has its own connections, so that streamed task
 * logs never delay a heartbeat.
 */
export type RelayKind = (typeof relayKinds)[number];

const GREETING = "for ";
const ACCEPTED = Buffer.from("accepted");

/**
 * Opens a relay, which is a stream to the leader on behalf of a caller. None of the caller's data is sent until the
 * leader has accepted the relay, so a failure to open one proves that the request has had no effect.
 */
export async function openRelay(
  peers: Peers,
  address: string,
  kind: RelayKind,
  callerAddress: string,
): Promise<Result<Duplex>> {
  const opened = await peers.open(address, `relay-${kind}`);
  return opened.ok ? greet(opened.value, callerAddress) : opened;
}

function greet(stream: Duplex, callerAddress: string): Promise<Result<Duplex>> {
  return new Promise((resolve) => {
    const refused = (): void => {
      stream.destroy();
      resolve(err("no_leader", "it did not accept the request"));
    };
    stream.once("end", refused).once("close", refused);
    stream.once("data", () => resolve(ok(stream.off("end", refused).off("close", refused).pause())));
    stream.write(Buffer.from(GREETING + callerAddress));
  });
}

/**
 * Accepts the relays of other servers while this one leads. `serve` gets each relay as a stream that has the address of
 * the original caller.
 */
export function acceptRelays(
  peers: Peers,
  isLeading: () => boolean,
  serve: (kind: RelayKind, stream: ByteStream) => void,
): void {
  for (const kind of relayKinds) {
    peers.serve(`relay-${kind}`, (stream) => {
      stream.once("data", (greeting: Buffer) => {
        if (!isLeading()) return void stream.end();
        stream.remoteAddress = greeting.toString().slice(GREETING.length);
        stream.write(ACCEPTED);
        serve(kind, stream);
      });
    });
  }
}
