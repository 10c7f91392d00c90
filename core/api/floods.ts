/** A piece of a body counts as tiny if it has fewer bytes than this. */
const TINY_PIECE_BYTES = 256;
/** The maximum number of tiny pieces that one connection may deliver in one turn of the event loop. */
const TINY_PIECES_MAX = 2048;
/** The maximum number of requests that one connection may deliver in one turn of the event loop. */
const REQUESTS_MAX = 32;
/**
 * Many connections could each stay below their own limit. So whatever they deliver beyond the `usual` number counts
 * against a limit for `all`. Once that is reached, they may deliver only the usual number for the rest of the turn.
 */
const SHARED_TINY_PIECES = { usual: 16, all: 16_384 };
const SHARED_REQUESTS = { usual: 1, all: 512 };
/** The code of the error that ends a connection with too many tiny pieces. */
export const TOO_MANY_PIECES = "TOO_MANY_PIECES";
/** A socket emits this event if it was closed while it still delivered requests or chunks. */
export const FLOOD_EVENT = "flood";

/** The part of a socket of Node's HTTP server that is used here. */
interface ParsedSocket {
  readonly destroyed: boolean;
  readonly parser?: { onIncoming: () => number } | null;
  emit(event: "error", error: Error): unknown;
  emit(event: typeof FLOOD_EVENT): unknown;
  removeAllListeners(event: "data"): unknown;
  destroy(): unknown;
}

/** The part of Node's `IncomingMessage` that is used here. */
interface Message {
  readonly socket: ParsedSocket;
  readonly push: (this: Message, piece: Uint8Array | null) => boolean;
  removeAllListeners(event: "data"): { resume(): unknown };
}

/**
 * Changes a subclass of Node's `IncomingMessage` so that it refuses floods of tiny chunks or requests. Node reads up to
 * 2 MiB from a connection at once. As chunks of one byte, they would block the event loop for 0.4 s, even if the body is
 * discarded. Requests are counted here because Node answers some of them, such as those without `Host`, by itself.
 */
export function refusingFloods<T extends { readonly prototype: Message }>(
  message: T,
  nextTurn: (run: () => void) => void,
): T {
  const admitsPiece = limitOfTurn(TINY_PIECES_MAX, SHARED_TINY_PIECES, nextTurn);
  const admitsRequest = limitOfTurn(REQUESTS_MAX, SHARED_REQUESTS, nextTurn);
  const { push } = message.prototype;
  Object.assign(message.prototype, {
    push(this: Message, piece: Uint8Array | null): boolean {
      const { socket } = this;
      if (socket.destroyed) {
        // The end of the body is dropped too, so that nobody takes the rest for a complete body.
        stopParsing(socket);
        return true;
      }
      if (piece === null) {
        if (!admitsRequest(socket)) socket.destroy();
      } else if (piece.length < TINY_PIECE_BYTES && !admitsPiece(socket))
        socket.emit("error", Object.assign(new Error("too many tiny chunks"), { code: TOO_MANY_PIECES }));
      if (socket.destroyed) stopParsing(socket);
      return push.call(this, piece);
    },
    // Node calls this to discard a body that nobody has read. Its own version would bypass `push`.
    _dump(this: Message): void {
      this.removeAllListeners("data").resume();
    },
  });
  return message;
}

/** Returns a function that counts one delivery of a socket, and says whether it is within the limits of this turn. */
function limitOfTurn(
  each: number,
  { usual, all }: { readonly usual: number; readonly all: number },
  nextTurn: (run: () => void) => void,
): (socket: ParsedSocket) => boolean {
  let counts: Map<ParsedSocket, number> | undefined;
  let unusual = 0;
  return (socket) => {
    if (!counts) {
      counts = new Map();
      unusual = 0;
      nextTurn(() => (counts = undefined));
    }
    const count = (counts.get(socket) ?? 0) + 1;
    counts.set(socket, count);
    return count <= usual || (count <= each && ++unusual <= all);
  };
}

/** The parser takes this result for an error in the request. */
const rejectRequest = (): number => -1;

/** Node would go on parsing all that it has already read from a closed socket, and has no option to prevent that. */
function stopParsing(socket: ParsedSocket): void {
  if (!socket.parser || socket.parser.onIncoming === rejectRequest) return;
  socket.parser.onIncoming = rejectRequest;
  socket.removeAllListeners("data");
  socket.emit(FLOOD_EVENT);
}
