import { randomUUID } from "node:crypto";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ContainerDaemon } from "#test/support";

/** A function runs just before the request is passed on. */
type Fault = "loses the request" | "loses the answer" | "holds the request" | (() => void);

/** Proxies connections to a daemon, and injects a fault into the first request that contains the string `text`. */
export class FaultySocket implements Disposable {
  readonly endpoint: string;
  hasStruck = false;
  readonly #server: Server;
  readonly #sockets: Socket[] = [];

  constructor(daemon: ContainerDaemon, text: string, fault: Fault) {
    const path = join(tmpdir(), `drover-${randomUUID()}.sock`);
    this.endpoint = `unix://${path}`;
    this.#server = createServer((client) => {
      const upstream = connect(new URL(daemon.endpoint).pathname);
      this.#sockets.push(client, upstream);
      client.on("error", () => undefined).on("close", () => upstream.destroy());
      upstream.on("error", () => client.destroy()).pipe(client);
      client.on("data", (chunk: Buffer) => {
        if (this.hasStruck || !chunk.includes(text)) return void upstream.write(chunk);
        this.hasStruck = true;
        if (typeof fault === "function") {
          fault();
          upstream.write(chunk);
        }
        if (fault === "loses the request") client.destroy();
        if (fault === "loses the answer") upstream.prependListener("data", () => client.destroy()).write(chunk);
      });
    }).listen(path);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
