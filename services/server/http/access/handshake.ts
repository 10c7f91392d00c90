import type { WebSocket } from "ws";
import { failureOf } from "#core/base";
import { parseJson } from "#core/wire";
import type { HttpPorts } from "../ports.ts";

/** The time limit for the message with the token. It is short, because the WebSocket is unauthenticated until then. */
const HANDSHAKE_MS = 10_000;

/** Calls `accept` with the token in the first message. Listeners that `accept` adds get that message too. */
export function onHandshake(socket: WebSocket, { timers, report }: HttpPorts, accept: (token: string) => void): void {
  const timeout = timers.after(HANDSHAKE_MS, () => socket.terminate());
  socket.on("error", () => undefined).once("close", () => timeout.cancel());
  socket.once("message", (bytes: Buffer) => {
    timeout.cancel();
    try {
      accept(tokenIn(bytes));
      socket.emit("message", bytes);
    } catch (error) {
      report(failureOf(error));
      socket.terminate();
    }
  });
}

function tokenIn(bytes: Buffer): string {
  const parsed = parseJson(bytes.toString("utf8"));
  const token = parsed.ok && (parsed.value as { readonly auth_token?: unknown } | null)?.auth_token;
  return typeof token === "string" ? token : "";
}
