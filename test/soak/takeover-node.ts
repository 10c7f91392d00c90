import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentProcess, type AllocRow, type ContainerDaemon, eventLines, until } from "#test/support";
import { type Census, cgroupParent, differences, noteCgroups, processes, takeCensus } from "./takeover-census.ts";
import { controlFile, type Counter } from "./takeover-tasks.ts";

/** The simulated machine has a network of its own, so the default ports are free. */
const PORTS = { http: 4646, rpc: 4647, serf: 4648 };
const STEADY_MS = 500;

/** The agent and the container daemons of the simulated machine, and what the trial can observe about their tasks. */
export class TakeoverNode {
  agent: AgentProcess;
  /** The number of agents that have replaced a killed one. */
  restarts = 0;
  readonly daemons: readonly ContainerDaemon[];
  readonly #folder: string;

  private constructor(folder: string, daemons: readonly ContainerDaemon[], agent: AgentProcess) {
    this.#folder = folder;
    this.daemons = daemons;
    this.agent = agent;
  }

  static async start(folder: string, daemons: readonly ContainerDaemon[]): Promise<TakeoverNode> {
    writeFileSync(
      join(folder, "agent.hcl"),
      configuration(folder) + daemons.map((daemon) => daemon.pluginBlock()).join(""),
    );
    return new TakeoverNode(folder, daemons, await AgentProcess.start(["-config", "agent.hcl"], folder, PORTS));
  }

  /**
   * Starts the next agent, and resolves when the node is listed as ready. That happens as soon as the server has
   * replayed the Raft log, so the client may not have taken over its tasks yet.
   */
  async startAgent(): Promise<void> {
    this.agent = await AgentProcess.start(["-config", "agent.hcl"], this.#folder, PORTS);
    this.restarts++;
  }

  async allocation({ id }: Counter): Promise<AllocRow> {
    return until(`${id} is placed`, async () => {
      const rows = await this.agent.call<AllocRow[]>(`/v1/job/${id}/allocations`);
      assert.ok(rows.length <= 1, `the allocation of ${id} was replaced`);
      return rows[0];
    });
  }

  /** Returns the processes of a task, without the short-lived copies that a shell makes of itself. */
  pidsOf(counter: Counter): number[] {
    const found = processes().filter(
      ({ name, command }) => /^(sh|java|qemu.*)$/.test(name) && command.includes(controlFile(counter)),
    );
    const hasShellParent = (parent: number): boolean => found.some(({ pid }) => pid === parent);
    return found.filter(({ parent }) => !hasShellParent(parent)).map(({ pid }) => pid);
  }

  async log(counter: Counter): Promise<string> {
    return this.#logFiles(await this.allocation(counter))
      .map((file) => readFileSync(file, "latin1"))
      .join("");
  }

  /** Waits until the task counts as running and its log has grown. */
  async expectOutput(counter: Counter): Promise<void> {
    const sizeOf = (row: AllocRow): number => this.#logFiles(row).reduce((sum, file) => sum + statSync(file).size, 0);
    const before = sizeOf(await this.allocation(counter));
    await this.#untilLive(
      counter,
      "writes to its log",
      (row) => row.ClientStatus === "running" && sizeOf(row) > before + 64,
    );
  }

  /** Proves that this agent controls the task, by letting it deliver a harmless signal. */
  async expectControl(counter: Counter): Promise<void> {
    const { ID } = await this.allocation(counter);
    const request = { method: "PUT", body: JSON.stringify({ Task: "main", Signal: "SIGCONT" }) };
    const url = `${this.agent.address}/v1/client/allocation/${ID}/signal`;
    await this.#untilLive(counter, "accepts a signal", async () => (await fetch(url, request)).ok);
  }

  /** Stops jobs, and waits until the node has removed their folders. */
  async remove(counters: readonly Counter[]): Promise<void> {
    noteCgroups(this.#folder);
    const rows = await Promise.all(counters.map((counter) => this.allocation(counter)));
    for (const { id } of counters) await this.agent.call(`/v1/job/${id}?purge=true`, undefined, "DELETE");
    await until("the folders of the allocations are removed", async () => {
      await fetch(`${this.agent.address}/v1/client/gc`);
      return rows.every(({ ID }) => !existsSync(join(this.#folder, "disk/alloc", ID)));
    });
  }

  /** Repeats the census until two in a row agree, so that short-lived helper programs are left out. */
  steadyCensus(): Promise<Census> {
    return until("the machine is steady", async () => {
      const first = await this.#census();
      await sleep(STEADY_MS);
      return differences(first, await this.#census()).length === 0 && first;
    });
  }

  async expectCensus(expected: Census, moment: string): Promise<void> {
    const look = async (): Promise<string[]> => differences(expected, await this.#census());
    await until("the counts agree", async () => (await look()).length === 0).catch(async () =>
      assert.fail(`the machine differs ${moment}:\n${(await look()).join("\n")}`),
    );
  }

  async #census(): Promise<Census> {
    const containers = await Promise.all(
      this.daemons.map(async (daemon) => (await daemon.containers()).map(() => daemon.kind)),
    );
    return takeCensus(this.#folder, containers.flat());
  }

  async #untilLive(
    counter: Counter,
    what: string,
    isMet: (row: AllocRow) => boolean | Promise<boolean>,
  ): Promise<void> {
    let events: string[] = [];
    await until(`${counter.id} ${what}`, async () => {
      const row = await this.allocation(counter);
      events = eventLines(row);
      assert.ok(["pending", "running"].includes(row.ClientStatus), `${counter.id} is ${row.ClientStatus}`);
      return isMet(row);
    }).catch((error: unknown) => assert.fail([String(error), ...events].join("\n")));
  }

  #logFiles({ ID }: AllocRow): string[] {
    const folder = join(this.#folder, "disk/alloc", ID, "alloc/logs");
    const names = existsSync(folder) ? readdirSync(folder).filter((name) => /^main\.stdout\.\d+$/.test(name)) : [];
    return names.map((_, index) => join(folder, `main.stdout.${index}`));
  }
}

function configuration(folder: string): string {
  return `data_dir = "${folder}/data"
server {
  enabled                 = true
  heartbeat_grace         = "5m"
  raft_snapshot_threshold = 256
}
client {
  enabled           = true
  state_dir         = "${folder}/disk/state"
  alloc_dir         = "${folder}/disk/alloc"
  cgroup_parent     = "${cgroupParent(folder)}"
  network_interface = "lo"
  cpu_total_compute = 20000
  disk_total_mb     = 10000
  disk_free_mb      = 10000
}
plugin "raw_exec" {
  config { enabled = true }
}
`;
}
