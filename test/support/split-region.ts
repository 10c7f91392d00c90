import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { identify, type ProcessIdentity } from "#client/process";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { scriptJob } from "./script-job.ts";

interface NodeRow {
  readonly ID: string;
  readonly Status: string;
  readonly StatusDescription: string;
  readonly ModifyIndex: number;
}

const RAW_EXEC = 'plugin "raw_exec" {\n  config { enabled = true }\n}\n';
/**
 * With these settings, a silent node counts as down after about three seconds. Nodes get more time after the server
 * starts, because clients wait up to 15 seconds before they retry.
 */
const HEARTBEATS = 'heartbeat_grace = "1s"\n  min_heartbeat_ttl = "2s"\n  failover_heartbeat_ttl = "60s"';

/** A server and a client as two processes with short heartbeats, so that they can lose each other. */
export class SplitRegion {
  server: AgentProcess;
  readonly client: AgentProcess;
  readonly #added: AgentProcess[] = [];
  readonly #folder: string;
  readonly #ports: AgentPorts;

  private constructor(folder: string, ports: AgentPorts, server: AgentProcess, client: AgentProcess) {
    this.#folder = folder;
    this.#ports = ports;
    this.server = server;
    this.client = client;
  }

  static async start(folder: string, heartbeats = HEARTBEATS): Promise<SplitRegion> {
    const ports = await freePorts();
    writeFileSync(join(folder, "server.hcl"), `server {\n  enabled = true\n  ${heartbeats}\n}\n`);
    const servers = `servers = ["127.0.0.1:${ports.rpc}"]`;
    writeFileSync(join(folder, "client.hcl"), `client {\n  enabled = true\n  ${servers}\n}\n${RAW_EXEC}`);
    const server = await startServer(folder, ports, "server");
    const client = await AgentProcess.start(["-config", "client.hcl", "-data-dir", join(folder, "client")], folder);
    return new SplitRegion(folder, ports, server, client);
  }

  /** Starts another client of the same server, and waits until its node is ready. */
  async addClient(data: string): Promise<AgentProcess> {
    const before = (await this.server.call<NodeRow[]>("/v1/nodes")).length;
    const client = await AgentProcess.start(
      ["-config", "client.hcl", "-data-dir", join(this.#folder, data)],
      this.#folder,
    );
    this.#added.push(client);
    await until("the added node is ready", async () => {
      const nodes = await this.server.call<NodeRow[]>("/v1/nodes");
      return nodes.length > before && nodes.every(({ Status }) => Status === "ready");
    });
    return client;
  }

  /** Kills the server and starts it again. `data` can name another data directory. */
  async restartServer(data = "server"): Promise<void> {
    await this.server.kill();
    this.server = await startServer(this.#folder, this.#ports, data);
  }

  async node(): Promise<NodeRow | undefined> {
    return (await this.server.call<NodeRow[]>("/v1/nodes"))[0];
  }

  async stop(): Promise<void> {
    for (const agent of [...this.#added, this.client, this.server]) await agent.stop();
  }
}

function startServer(folder: string, ports: AgentPorts, data: string): Promise<AgentProcess> {
  return AgentProcess.start(["-config", "server.hcl", "-data-dir", join(folder, data)], folder, ports, "health");
}

/** Starts one agent that is server and client, with the same short heartbeats. */
export function startWholeAgent(folder: string, ports: AgentPorts): Promise<AgentProcess> {
  const server = `server {\n  enabled = true\n  ${HEARTBEATS}\n}\n`;
  writeFileSync(join(folder, "agent.hcl"), `${server}client {\n  enabled = true\n}\n${RAW_EXEC}`);
  return AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
}

/** Runs a job with one task that runs until it is killed. Resolves with the process of the task. */
export async function runLastingTask(agent: AgentProcess, folder: string, id: string): Promise<ProcessIdentity> {
  const path = join(folder, `${id}.pid`);
  await agent.call(
    "/v1/jobs",
    scriptJob(id, `echo $$ >${path}.new; mv ${path}.new ${path}; while :; do sleep 1; done`),
  );
  return until("the task runs", () => (existsSync(path) ? identify(Number(readFileSync(path, "utf8"))) : undefined));
}
