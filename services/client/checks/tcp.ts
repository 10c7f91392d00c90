import { connect } from "node:net";
import type { CheckAnswer, Probe } from "#core/discovery";
import { unreached } from "./reason.ts";

/** Opens a connection and closes it at once. */
export function askTcp(probe: Probe, signal: AbortSignal): Promise<CheckAnswer> {
  return new Promise((resolve) => {
    const socket = connect({ host: probe.address, port: probe.port, signal });
    const settle = (answer: CheckAnswer): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("connect", () => settle({ isPassing: true, statusCode: 0, output: "nomad: tcp ok" }));
    socket.on("error", (error) => settle(unreached(error, probe)));
  });
}
