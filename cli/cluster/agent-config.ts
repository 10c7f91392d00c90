import { join } from "node:path";
import { type AgentPlan, HOST, privatePath } from "./layout.ts";

export interface ClusterPlan {
  readonly folder: string;
  readonly agents: readonly AgentPlan[];
  readonly gossipKey: string;
}

const TASK_PORT_FIRST = 20_000;
const TASK_PORTS = 1000;

const quote = JSON.stringify;

/** Returns the configuration file of an agent. People may copy it as a starting point for real machines. */
export function configOf({ name, region, role, ports }: AgentPlan, { folder, agents, gossipKey }: ClusterPlan): string {
  const servers = agents.filter((agent) => agent.role === "server");
  const own = servers.filter((agent) => agent.region === region);
  const position = agents.filter((agent) => agent.role === "client").findIndex((agent) => agent.name === name);
  return `name      = "${name}"
region    = "${region}"
data_dir  = ${quote(join(folder, name))}
bind_addr = "${HOST}"

ports {
  http = ${ports.http}
  rpc  = ${ports.rpc}
  serf = ${ports.serf}
}

tls {
  http      = true
  rpc       = true
  ca_file   = ${quote(privatePath(folder, "ca.pem"))}
  cert_file = ${quote(privatePath(folder, `${region}-${role}.pem`))}
  key_file  = ${quote(privatePath(folder, `${region}-${role}-key.pem`))}
}

acl {
  enabled = true
}

${role === "server" ? serverBlock(servers, own.length, gossipKey) : clientBlocks(own, position)}
`;
}

/** `servers` lists the servers of all regions, and `expected` is the number of servers in the agent's own region. */
function serverBlock(servers: readonly AgentPlan[], expected: number, gossipKey: string): string {
  const authority = servers.length > expected ? `\n  authoritative_region = "${servers[0]?.region}"\n` : "";
  return `server {
  enabled          = true
  bootstrap_expect = ${expected}
  encrypt          = "${gossipKey}"
  # All agents share the processors of one machine, so a leader gets more time than usual.
  raft_multiplier  = 2
${authority}
  client_introduction {
    enforcement = "strict"
  }

  server_join {
    retry_join     = ${quote(servers.map(({ ports }) => `${HOST}:${ports.serf}`))}
    retry_interval = "1s"
  }
}

# A server that you kill on purpose should still be a member when you start it again.
autopilot {
  cleanup_dead_servers = false
}`;
}

function clientBlocks(servers: readonly AgentPlan[], position: number): string {
  const firstPort = TASK_PORT_FIRST + position * TASK_PORTS;
  return `client {
  enabled           = true
  servers           = ${quote(servers.map(({ ports }) => `${HOST}:${ports.rpc}`))}
  network_interface = "${process.platform === "linux" ? "lo" : "lo0"}"
  # The nodes share one address, so each has its own ports for tasks.
  min_dynamic_port  = ${firstPort}
  max_dynamic_port  = ${firstPort + TASK_PORTS - 1}
}

plugin "raw_exec" {
  config {
    enabled = true
  }
}`;
}
