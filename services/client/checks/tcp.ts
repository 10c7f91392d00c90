import { once } from "node:events";
import { connect } from "node:net";
import type { CheckAnswer, Probe } from "#core/discovery";
import { unreached } from "./reason.ts";

/** Opens a connection and closes it at once. */
export async function askTcp(probe: Probe, signal: AbortSignal): Promise<CheckAnswer> {
  try {
    const socket = connect({ host: probe.address, port: probe.port, signal });
    // An abort may still cause an error after `once` has stopped listening.
    socket.on("error", () => undefined);
    await once(socket, "connect");
    socket.destroy();
    return { isPassing: true, statusCode: 0, output: "nomad: tcp ok" };
  } catch (error) {
    return unreached(error as Error, probe);
  }
}
