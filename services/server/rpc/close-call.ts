import type { Http2Stream } from "node:http2";

/**
 * Closes an HTTP/2 stream in a later phase of the event loop. Closing makes Node.js send all pending frames of the
 * connection at once. If it is reading a frame at that moment, as it is in most event handlers, this can free the stream
 * of that frame while it is still in use. The result is corrupted memory, which crashes the process some time later.
 */
export function closeCall(call: Http2Stream, code: number): void {
  setImmediate(() => call.close(code));
}
