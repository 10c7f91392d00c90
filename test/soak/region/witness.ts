import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { type AgentPlace, AgentProcess, type AllocRow, scriptJob, type ServerRegion, until } from "#test/support";
import type { Trial } from "../fault.ts";
import { put, readJson } from "./requests.ts";

/** A real client with one task and the default heartbeats. No fault of the servers may affect it. */
export class Witness {
  readonly #region: ServerRegion;
  readonly #agent: AgentProcess;
  readonly #task: ProcessIdentity;

  private constructor(region: ServerRegion, agent: AgentProcess, task: ProcessIdentity) {
    this.#region = region;
    this.#agent = agent;
    this.#task = task;
  }

  static async start(region: ServerRegion, place: AgentPlace, { folder, afterwards }: Trial): Promise<Witness> {
    // The client has to learn about the other servers from the first one.
    const client = `client {\n enabled = true\n servers = ["${region.servers[0]?.rpcAddress}"]\n}`;
    writeFileSync(join(folder, "client.hcl"), `${client}\nplugin "raw_exec" {\n config { enabled = true }\n}\n`);
    const args = ["-config", "client.hcl", "-data-dir", join(folder, "client")];
    const agent = await AgentProcess.start(args, folder, place.ports, "node", place.wrapper);
    afterwards(() => agent.kill());
    const path = join(folder, "witness.pid");
    await register(
      region,
      scriptJob("witness", `echo $$ >${path}.new; mv ${path}.new ${path}; while sleep 5; do :; done`),
    );
    const task = await until("the task runs", () => existsSync(path) && identify(Number(readFileSync(path, "utf8"))));
    return new Witness(region, agent, task);
  }

  checkTask(): void {
    assert.ok(isSame(this.#task), "the task of the healthy node was stopped");
  }

  /** Checks that the node was never down, and that it still receives work and reports the result. */
  async checkNode(): Promise<void> {
    const server = await this.#region.leader();
    const [node] = await readJson<{ ID: string }[]>(server, "/v1/nodes");
    const { Events } = await readJson<{ Events: { Message: string }[] }>(server, `/v1/node/${node?.ID}`);
    assert.doesNotMatch(
      Events.map(({ Message }) => Message).join(),
      /heartbeat/i,
      "the healthy node was marked as down",
    );
    const statuses = async (job: string): Promise<string> =>
      (await readJson<AllocRow[]>(server, `/v1/job/${job}/allocations`)).map((row) => row.ClientStatus).join();
    await register(this.#region, scriptJob("last", "true", { type: "batch" }));
    await until("the node runs another job", async () => (await statuses("last")) === "complete");
    assert.equal(await statuses("witness"), "running", "the allocation of the healthy node was replaced");
    this.checkTask();
  }

  /** Removes the node. Its allocations stay in the state, which then no longer changes by itself. */
  async retire(): Promise<void> {
    const server = await this.#region.leader();
    const [node] = await readJson<{ ID: string }[]>(server, "/v1/nodes");
    await put(server, "/v1/jobs", { Job: { ...(await readJson<object>(server, "/v1/job/witness")), Stop: true } });
    await until("the task stops", () => !isSame(this.#task));
    await this.#agent.kill();
    await put(server, `/v1/node/${node?.ID}/purge`, {});
    await until("all evaluations are processed", async () => {
      return (await readJson<unknown[]>(server, "/v1/evaluations?status=pending")).length === 0;
    });
  }
}

async function register(region: ServerRegion, job: object): Promise<void> {
  await put(await region.leader(), "/v1/jobs", job);
}
