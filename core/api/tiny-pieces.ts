/** A piece of a body counts as tiny if it has fewer bytes than this. */
const TINY_PIECE_BYTES = 256;
/** The maximum number of tiny pieces that one connection may deliver in one turn of the event loop. */
const TINY_PIECES_MAX = 2048;
/** The code of the error that ends a connection beyond the limit. */
export const TOO_MANY_PIECES = "TOO_MANY_PIECES";

/** The part of Node's `IncomingMessage` that is used here. */
interface Message {
  readonly socket: { emit(event: "error", error: Error): unknown };
  readonly push: (this: Message, piece: Uint8Array | null) => boolean;
  removeAllListeners(event: "data"): { resume(): unknown };
}

/**
 * Changes a subclass of Node's `IncomingMessage` so that it refuses floods of tiny chunks. Node reads up to 2 MiB from a
 * connection at once. As chunks of one byte, they would block the event loop for 0.4 s, even if the body is discarded.
 */
export function refusingTinyPieces<T extends { readonly prototype: Message }>(
  message: T,
  nextTurn: (run: () => void) => void,
): T {
  const counts = new Map<Message["socket"], number>();
  const note = (socket: Message["socket"]): void => {
    if (counts.size === 0) nextTurn(() => counts.clear());
    const count = (counts.get(socket) ?? 0) + 1;
    counts.set(socket, count);
    if (count === TINY_PIECES_MAX + 1)
      socket.emit("error", Object.assign(new Error("too many tiny chunks"), { code: TOO_MANY_PIECES }));
  };
  const { push } = message.prototype;
  Object.assign(message.prototype, {
    push(this: Message, piece: Uint8Array | null): boolean {
      if (piece !== null && piece.length < TINY_PIECE_BYTES) note(this.socket);
      return push.call(this, piece);
    },
    // Node calls this to discard a body that nobody has read. Its own version would bypass `push`.
    _dump(this: Message): void {
      this.removeAllListeners("data").resume();
    },
  });
  return message;
}
