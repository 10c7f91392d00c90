import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { AgentProcess, drover, until } from "#test/support";

/** A region with access control and one node. Both regions give their node the same name, as one machine would. */
export class Cluster {
  readonly secret: string = randomUUID();
  agent!: AgentProcess;

  async start(parent: string, region: string): Promise<void> {
    const folder = join(parent, region);
    mkdirSync(folder);
    const consul = 'consul { address = "127.0.0.1:1" }';
    writeFileSync(
      join(folder, "agent.hcl"),
      `region = "${region}"\nname = "machine"\nacl { enabled = true }\n${consul}`,
    );
    this.agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder, undefined, "health");
    await this.call("/v1/acl/bootstrap", { BootstrapSecret: this.secret });
    await until("the node is ready", async () => (await this.node())?.Status === "ready");
  }

  async node(): Promise<{ ID: string; Status: string } | undefined> {
    return (await this.call<{ ID: string; Status: string }[]>("/v1/nodes"))[0];
  }

  async call<T = Record<string, unknown>>(path: string, body?: object, method = body ? "PUT" : "GET"): Promise<T> {
    const headers = { "X-Nomad-Token": this.secret };
    const answer = await fetch(this.agent.address + path, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    });
    const content = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${content}`);
    return JSON.parse(content || "null") as T;
  }
}

/** Stands in front of a cluster. It demands a client certificate, makes pages small, and records the tokens it sees. */
export class Gate {
  readonly tokens = new Set<unknown>();
  /** Is called before a request is passed on. If it returns true, the request is refused. */
  intercept: (request: string, body: string) => boolean | Promise<boolean> = () => false;
  #server!: Server;

  get address(): string {
    return `https://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The options with which a command in the gate's folder passes it. */
  readonly options = [
    "-other-ca-cert=drover-agent-ca.pem",
    "-other-client-cert=global-server-drover.pem",
    "-other-client-key=global-server-drover-key.pem",
  ];

  async open(folder: string, cluster: Cluster): Promise<void> {
    await drover(["tls", "ca", "create"], folder);
    await drover(["tls", "cert", "create", "-server"], folder);
    const [ca, cert, key] = this.options.map((option) => readFileSync(join(folder, option.split("=")[1] ?? "")));
    const pass = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
      const { method = "", url = "", headers } = request;
      const body = await text(request);
      this.tokens.add(headers["x-nomad-token"]);
      if (await this.intercept(`${method} ${url}`, body)) return void response.writeHead(500).end("the gate is closed");
      const answer = await fetch(cluster.agent.address + url.replace(/per_page=\d+/, "per_page=7"), {
        method,
        headers: { "X-Nomad-Token": String(headers["x-nomad-token"] ?? "") },
        ...(body !== "" && { body }),
      });
      const next = answer.headers.get("X-Nomad-NextToken");
      response.writeHead(answer.status, next ? { "X-Nomad-NextToken": next } : {}).end(await answer.text());
    };
    this.#server = createServer({ ca, cert, key, requestCert: true }, (...exchange) => void pass(...exchange));
    await new Promise<void>((resolve) => this.#server.listen(0, "127.0.0.1", resolve));
  }

  close(): void {
    this.#server.close();
  }
}
