import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts } from "./agent-process.ts";
import { type CommandResult, drover } from "./drover.ts";
import { scriptJob } from "./script-job.ts";

/** The only server of a region. Tests damage its data directories while it is not running. */
export class LoneServer {
  readonly folder: string;
  readonly #ports: AgentPorts;

  private constructor(folder: string, ports: AgentPorts) {
    this.folder = folder;
    this.#ports = ports;
  }

  static async in(folder: string): Promise<LoneServer> {
    writeFileSync(join(folder, "agent.hcl"), "server { enabled = true }\n");
    return new LoneServer(folder, await freePorts());
  }

  get address(): string {
    return `http://127.0.0.1:${this.#ports.http}`;
  }

  start(data: string): Promise<AgentProcess> {
    return AgentProcess.start(this.#arguments(data), this.folder, this.#ports, "health");
  }

  /** Starts an agent that is expected to refuse to start. */
  startInVain(data: string): Promise<CommandResult> {
    const { http, rpc, serf } = this.#ports;
    const flags = ["-bind", "127.0.0.1", "-http-port", http, "-rpc-port", rpc, "-serf-port", serf].map(String);
    return drover(["agent", ...this.#arguments(data), ...flags], this.folder);
  }

  /** The first segment of the log. */
  segmentOf(data: string): string {
    return join(this.folder, data, "server/raft/000000000001.wal");
  }

  /** The offset of a string in the first segment of the log. */
  placeOf(data: string, text: string): number {
    const at = readFileSync(this.segmentOf(data)).indexOf(text);
    assert.notEqual(at, -1, `${text} is not in the log`);
    return at;
  }

  /**
   * Runs the `accept-loss` command that the agent suggested when it refused to start. Fails unless the refusal says
   * what is damaged and `operator raft log -verify` suggests the same command.
   */
  async acceptLoss(data: string, refused: CommandResult): Promise<void> {
    assert.equal(refused.code, 1, refused.out);
    assert.match(refused.out, /raft log in .*: 000000000001\.wal at offset \d+: /);
    // The second wording is for a file that was cut off within its last batch, where the lost entries are unknown.
    assert.match(refused.out, /Entr(y|ies) \d+.* acknowledged and cannot be read|Entries after \d+, if there were any/);
    const command = /drover (operator raft accept-loss -after \d+ \S+)`/.exec(refused.out)?.[1];
    assert.ok(command, `the start names no command to continue:\n${refused.out}`);
    const verified = await this.verify(data);
    assert.equal(verified.code, 3, verified.out);
    assert.ok(verified.out.includes(command), `-verify does not name the command "${command}":\n${verified.out}`);
    const accepted = await drover(command.split(" "), this.folder);
    assert.equal(accepted.code, 0, accepted.out);
    assert.match(accepted.out, /raft-damaged-/);
  }

  /**
   * Runs `operator raft log -verify`. It exits with 0 for a clean log, 2 for a problem that loses no data, and 3 for
   * data loss.
   */
  verify(data: string): Promise<CommandResult> {
    return drover(["operator", "raft", "log", "-verify", data], this.folder);
  }

  #arguments(data: string): string[] {
    return ["-config", "agent.hcl", "-data-dir", join(this.folder, data)];
  }
}

export function jobName(number: number): string {
  return `job-${String(number).padStart(3, "0")}`;
}

export function jobNames(count: number): string[] {
  return Array.from({ length: count }, (_, position) => jobName(position + 1));
}

/** Registers jobs that never start, because their datacenter does not exist. */
export async function registerIdleJobs(agent: AgentProcess, from: number, to: number): Promise<void> {
  for (let number = from; number <= to; number++) {
    const { Job } = scriptJob(jobName(number), "true") as { Job: object };
    await agent.call("/v1/jobs", { Job: { ...Job, Datacenters: ["nowhere"] } });
  }
}

/** Registers a job of 60 kB, so that a small disk is soon full. */
export function registerLargeJob(agent: AgentProcess, id: string): Promise<Response> {
  const { Job } = scriptJob(id, "true", { task: { Env: { FILLING: "x".repeat(60_000) } } }) as { Job: object };
  const body = JSON.stringify({ Job: { ...Job, Datacenters: ["nowhere"] } });
  return fetch(`${agent.address}/v1/jobs`, { method: "PUT", body });
}

export async function jobsOf(agent: AgentProcess): Promise<string[]> {
  return (await agent.call<{ ID: string }[]>("/v1/jobs")).map((job) => job.ID);
}

/** Asks a starting agent for its jobs again and again, and returns the jobs in the first successful answer. */
export async function firstJobs(address: string, starting: Promise<unknown>): Promise<string[]> {
  const failed = new AbortController();
  starting.catch(() => failed.abort());
  while (!failed.signal.aborted) {
    const answer = await fetch(`${address}/v1/jobs`).catch(() => undefined);
    if (answer?.ok) return ((await answer.json()) as { ID: string }[]).map((job) => job.ID);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  return starting.then(() => []);
}
