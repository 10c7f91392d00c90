import type { Socket } from "node:net";
import { callerOf } from "#core/api";

/** The time that a caller has for its TLS handshake. */
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** The maximum number of unfinished TLS handshakes from one address on one port. */
const HANDSHAKES_MAX = 256;

interface Handshake {
  readonly socket: Socket;
  readonly release: () => void;
}

/**
 * Limits unfinished handshakes, which the connection limits of HTTP and RPC do not see. At the limit, an old handshake
 * makes way for the new one. A task shares the address of its node, and could otherwise keep the node from connecting.
 */
export class Handshakes {
  /** The handshakes of each caller by their endpoints, with the oldest first. */
  readonly #pending = new Map<string, Map<string, Handshake>>();

  begin(socket: Socket): void {
    const [caller, key] = [callerOf(socket), endpointsOf(socket)];
    const ofCaller = this.#pending.get(caller) ?? new Map<string, Handshake>();
    if (ofCaller.size >= HANDSHAKES_MAX) endOldHandshake([...ofCaller.values()]);
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS);
    const release = (): void => {
      clearTimeout(timer);
      socket.off("close", release);
      if (ofCaller.delete(key) && ofCaller.size === 0) this.#pending.delete(caller);
    };
    this.#pending.set(caller, ofCaller.set(key, { socket, release }));
    socket.on("error", () => undefined).on("close", release);
  }

  finish(socket: Socket): void {
    this.#pending.get(callerOf(socket))?.get(endpointsOf(socket))?.release();
  }
}

/**
 * Prefers a caller that has not been answered, and so has not sent a whole ClientHello. The newer half is spared, because
 * its ClientHello may still be on the way.
 */
function endOldHandshake(handshakes: readonly Handshake[]): void {
  const older = handshakes.slice(0, HANDSHAKES_MAX / 2);
  const chosen = older.find(({ socket }) => socket.bytesWritten === 0) ?? older[0];
  chosen?.release();
  chosen?.socket.destroy();
}

function endpointsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
