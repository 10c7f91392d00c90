import type { WebSocket } from "ws";
import { failureOf } from "#core/base";
import { parseJson } from "#core/wire";
import type { HttpPorts } from "../ports.ts";
import { isUnknownSecret } from "./authenticator.ts";

/** The time limit for the message with the token. It is short, because the WebSocket is unauthenticated until then. */
const HANDSHAKE_MS = 10_000;

type Ports = Pick<HttpPorts, "timers" | "report" | "state" | "sharedRules">;

/** Calls `accept` with the token in the first message. Listeners that `accept` adds get that message too. */
export function onHandshake(socket: WebSocket, ports: Ports, accept: (token: string) => void): void {
  const timeout = ports.timers.after(HANDSHAKE_MS, () => socket.terminate());
  socket.on("error", () => undefined).once("close", () => timeout.cancel());
  socket.once("message", (bytes: Buffer) => {
    timeout.cancel();
    shakeHands(socket, bytes, ports, accept).catch((error: unknown) => {
      ports.report(failureOf(error));
      socket.terminate();
    });
  });
}

async function shakeHands(
  socket: WebSocket,
  first: Buffer,
  ports: Ports,
  accept: (token: string) => void,
): Promise<void> {
  const [token, messages] = [tokenIn(first), [first]];
  if (isUnknownSecret(token, ports.state.store())) {
    // Collect further messages during the wait, because a paused socket still emits those that it has already received.
    const keep = (bytes: Buffer): void => void messages.push(bytes);
    socket.on("message", keep).pause();
    await ports.sharedRules.catchUp();
    socket.off("message", keep).resume();
    if (socket.readyState !== socket.OPEN) return;
  }
  accept(token);
  for (const bytes of messages) socket.emit("message", bytes);
}

function tokenIn(bytes: Buffer): string {
  const parsed = parseJson(bytes.toString("utf8"));
  const token = parsed.ok && (parsed.value as { readonly auth_token?: unknown } | null)?.auth_token;
  return typeof token === "string" ? token : "";
}
