import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { AgentProcess, killStrays, ServerRegion, until } from "#test/support";

export const SERVERS = ["server-1", "server-2", "server-3"];
const ALL = [...SERVERS, "client"];
const CONFIG = `acl { enabled = true }
autopilot { cleanup_dead_servers = false }
server { raft_multiplier = 3 }
client { enabled = true }
plugin "raw_exec" {
  config { enabled = true }
}`;

/**
 * Three servers with access control, each of which also runs a client, and a separate client that knows only the first
 * leader.
 */
export class FailoverRegion {
  readonly token = randomUUID();
  #region!: ServerRegion;
  #client: AgentProcess | undefined;

  get folder(): string {
    return this.#region.folder;
  }

  async open(): Promise<void> {
    this.#region = await ServerRegion.start({ config: CONFIG });
    await this.call("server-1", "/v1/acl/bootstrap", { BootstrapSecret: this.token });
    const { JWT } = await this.call<{ JWT: string }>("server-2", "/v1/acl/identity/client-introduction-token", {});
    writeFileSync(join(this.folder, "client.hcl"), CONFIG);
    const own = ["-config", "client.hcl", "-node", "client", "-data-dir", join(this.folder, "client")];
    const joining = ["-servers", (await this.#region.leader()).rpcAddress, "-client-intro-token", JWT];
    this.#client = await AgentProcess.start([...own, ...joining], this.folder, undefined, "health");
    await until("all nodes are ready", async () => {
      const nodes = await this.call<{ Status: string }[]>("server-3", "/v1/nodes");
      return nodes.filter(({ Status }) => Status === "ready").length === ALL.length;
    });
  }

  async close(): Promise<void> {
    await Promise.all([this.#client, ...this.#region.servers].map(async (agent) => agent?.kill()));
    killStrays(this.folder);
    await this.#region.close();
  }

  server(name: string): ServerRegion["servers"][number] {
    return this.#region.servers[SERVERS.indexOf(name)] as ServerRegion["servers"][number];
  }

  agent(name: string): AgentProcess {
    return name === "client" ? (this.#client as AgentProcess) : this.server(name).agent;
  }

  async leader(): Promise<string> {
    return (await this.#region.leader()).name;
  }

  /** Sends a GET request, or a PUT request if there is a body. */
  send(name: string, path: string, body?: object, token: string = this.token): Promise<Response> {
    const write = body && { method: "PUT", body: JSON.stringify(body) };
    return fetch(this.agent(name).address + path, { headers: { "X-Nomad-Token": token }, ...write });
  }

  async call<T>(name: string, path: string, body?: object, token?: string): Promise<T> {
    const answer = await this.send(name, path, body, token);
    if (!answer.ok) throw new Error(`${path} at ${name}: ${answer.status} ${await answer.text()}`);
    return (await answer.json()) as T;
  }
}
