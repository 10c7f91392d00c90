import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { err, type Result } from "#core/base";
import { privatePath } from "./layout.ts";

export type Action = "kill" | "start" | "cut" | "heal";
type Act = (action: Action, name: string) => Promise<Result<string>>;

const SOCKET = "control.sock";

/** Receives the commands that are run in other terminals. Only the owner of the cluster can reach the socket. */
export async function listenForActions(folder: string, act: Act): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined);
    answer(socket, act).catch(() => socket.destroy());
  });
  await once(server.listen(privatePath(folder, SOCKET)), "listening");
  return server;
}

async function answer(socket: Socket, act: Act): Promise<void> {
  const request = await text(socket.iterator({ destroyOnReturn: false }));
  socket.end(JSON.stringify(await act(...(JSON.parse(request) as Parameters<Act>))));
}

/** Sends an action to the running cluster. Resolves with a sentence that describes the result. */
export async function sendAction(folder: string, action: Action, name: string): Promise<Result<string>> {
  try {
    const socket = connect(privatePath(folder, SOCKET)).end(JSON.stringify([action, name]));
    return JSON.parse(await text(socket)) as Result<string>;
  } catch {
    return err("unavailable", `no cluster runs in ${folder}`, {
      hint: "start one with `drover cluster`; if it was started with -http-port, give the same option here",
    });
  }
}

export function isClusterRunning(folder: string): Promise<boolean> {
  const socket = connect(privatePath(folder, SOCKET));
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
