import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { fileURLToPath } from "node:url";
import type { questions } from "./server-main.ts";

type Questions = typeof questions;

export interface Answer {
  readonly text: string;
  readonly index: number;
  readonly nextToken: string;
}

/** A server in a process of its own, which reports its memory, its processor time and the turns of its event loop. */
export class MeasuredServer implements AsyncDisposable {
  ports = { http: 0, rpc: 0 };
  readonly #child: ChildProcess;
  readonly #agent = new Agent({ keepAlive: true });

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async start(folder: string, kind: "agent" | "bare" = "agent"): Promise<MeasuredServer> {
    const server = new MeasuredServer(
      fork(fileURLToPath(new URL("./server-main.js", import.meta.url)), [kind, folder]),
    );
    server.ports = await server.ask("start");
    return server;
  }

  async ask<N extends keyof Questions>(name: N): Promise<Awaited<ReturnType<Questions[N]>>> {
    this.#child.send(name);
    const [{ answer }] = (await once(this.#child, "message")) as [{ answer: Awaited<ReturnType<Questions[N]>> }];
    return answer;
  }

  /**
   * Sends a request on a keep-alive connection, and throws if the request fails. Only the start of a long body is kept.
   */
  call(method: string, path: string, body?: object): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const options = { host: "127.0.0.1", port: this.ports.http, method, path, agent: this.#agent };
      const sent = request(options, (answer) => {
        const { statusCode, headers } = answer;
        let text = "";
        answer.on("data", (chunk: Buffer) => text.length < 1_000_000 && (text += chunk.toString()));
        answer.on("end", () => {
          if (statusCode !== 200) reject(new Error(`${method} ${path}: ${statusCode} ${text}`));
          resolve({
            text,
            index: Number(headers["x-nomad-index"]),
            nextToken: String(headers["x-nomad-nexttoken"] ?? ""),
          });
        });
      });
      sent.on("error", reject).end(body instanceof Buffer ? body : body && JSON.stringify(body));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}
