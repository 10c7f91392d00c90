import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ApiClient } from "#core/api";
import { err, failure, FailureError, failureOf, ok, type Result } from "#core/base";
import { systemClock } from "#cli/platform";
import { HttpTransport } from "#cli/shell";
import { ClusterAgent } from "./cluster-agent.ts";
import { type Action, listenForActions } from "./control.ts";
import { createFolder, removeFolder } from "./folder.ts";
import { type AgentPlan, clusterFolder, type ClusterSize, planAgents, privatePath } from "./layout.ts";

/** The time limit for each step of the start, such as the first election. */
const STEP_TIMEOUT_MS = 120_000;
const RETRY_MS = 200;
const LOG_LINES = 5;

export interface ClusterOptions extends ClusterSize {
  readonly httpPort: number;
  /** Aborts a start that is under way. */
  readonly signal: AbortSignal;
  /** Tells the user what has happened to an agent. */
  readonly tell: (sentence: string) => void;
}

/** One or more regions whose agents are child processes of this one. */
export class LocalCluster {
  /** The secret of the first management token. */
  readonly token = randomUUID();
  readonly #folder: string;
  readonly #options: ClusterOptions;
  #agents: readonly ClusterAgent[] = [];
  /** The names of the agents and regions that are cut off. */
  readonly #cut = new Set<string>();
  #control: Server | undefined;
  #failed: ClusterAgent | undefined;

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.#folder = clusterFolder(options.httpPort);
  }

  /** Resolves when every region has a leader and all nodes are ready. A failure leaves nothing behind. */
  static async start(options: ClusterOptions): Promise<Result<LocalCluster>> {
    const cluster = new LocalCluster(options);
    const created = await createFolder(cluster.#folder);
    if (!created.ok) return created;
    try {
      await cluster.#prepare();
      for (const agent of cluster.#agents) if (agent.plan.role === "server") agent.start();
      for (const region of options.regions) await cluster.#startClients(region, await cluster.#awaitServers(region));
      return ok(cluster);
    } catch (error) {
      await cluster.remove();
      return { ok: false, failure: failureOf(error) };
    }
  }

  get agents(): readonly ClusterAgent[] {
    return this.#agents;
  }

  /** The folder with the configurations and the logs. */
  get files(): string {
    return privatePath(this.#folder);
  }

  get authorityPath(): string {
    return privatePath(this.#folder, "ca.pem");
  }

  async remove(): Promise<void> {
    this.#control?.close();
    const agents = this.#agents;
    this.#agents = [];
    await Promise.all(agents.map((agent) => agent.kill()));
    await removeFolder(this.#folder);
  }

  async #prepare(): Promise<void> {
    const { httpPort, tell } = this.#options;
    this.#control = await listenForActions(this.#folder, async (action, name) => {
      const done = await this.#act(action, name);
      if (done.ok) tell(done.value);
      return done;
    });
    // The module is imported on demand, because the commands that only send an action to a cluster do not need it.
    (await import("./certificates.ts")).writeCertificates(this.#folder, this.#options.regions);
    const agents = await planAgents(this.#options, httpPort);
    const plan = { folder: this.#folder, agents, gossipKey: randomBytes(32).toString("base64") };
    const failed = (agent: ClusterAgent): void => {
      this.#failed = agent;
      tell(`${agent.plan.name} has exited; see ${agent.logPath}`);
    };
    this.#agents = agents.map((agent) => new ClusterAgent(agent, plan, failed));
  }

  async #awaitServers(region: string): Promise<ApiClient> {
    const servers = this.#agents.filter(({ plan }) => plan.region === region && plan.role === "server");
    const tls = { ca: this.authorityPath };
    const api = new ApiClient(new HttpTransport({ address: servers[0]?.address ?? "", token: this.token, tls }));
    await this.#repeat("the servers have elected no leader", async () => {
      const created = await api.call("acl.bootstrap", { body: JSON.stringify({ BootstrapSecret: this.token }) });
      // An earlier attempt may have succeeded although its response was lost. In that case, the token already works.
      return created.ok ? created : api.call("acl.token.self");
    });
    await this.#repeat("the regions have not found each other", async () => {
      const listed = await api.call("regions.list");
      if (!listed.ok) return listed;
      const missing = this.#options.regions.length - (JSON.parse(listed.value.body) as unknown[]).length;
      return missing === 0 ? listed : err("unavailable", `${region} lacks ${missing}`);
    });
    return api;
  }

  async #startClients(region: string, api: ApiClient): Promise<void> {
    for (const client of this.#agents.filter(({ plan }) => plan.region === region && plan.role === "client")) {
      const { name } = client.plan;
      const body = JSON.stringify({ NodeName: name });
      const answer = await this.#repeat(`${name} got no introduction`, () => api.call("node.introduce", { body }));
      const state = join(this.#folder, name, "client");
      mkdirSync(join(this.#folder, name), { mode: 0o711 });
      mkdirSync(state, { mode: 0o700 });
      writeFileSync(join(state, "intro_token.jwt"), (JSON.parse(answer.body) as { JWT: string }).JWT);
      client.start();
    }
    await this.#repeat("the nodes are not ready", async () => {
      const listed = await api.call("nodes.list", { query: { filter: 'Status == "ready"' } });
      if (!listed.ok) return listed;
      const missing = this.#options.clients - (JSON.parse(listed.value.body) as unknown[]).length;
      return missing === 0 ? listed : err("unavailable", `${missing} are missing`);
    });
  }

  async #repeat<T>(problem: string, attempt: () => Promise<Result<T>>): Promise<T> {
    const endMs = systemClock.monotonicMs() + STEP_TIMEOUT_MS;
    for (;;) {
      const result = await attempt();
      if (result.ok) return result.value;
      if (this.#failed) throw startFailureOf(this.#failed);
      if (systemClock.monotonicMs() > endMs)
        throw new FailureError(
          failure("timeout", `${problem}: ${result.failure.message}`, { hint: "try fewer agents" }),
        );
      await sleep(RETRY_MS, undefined, { signal: this.#options.signal });
    }
  }

  async #act(action: Action, name: string): Promise<Result<string>> {
    if (this.#options.regions.includes(name)) return this.#actOnRegion(action, name);
    const agent = this.#agents.find(({ plan }) => plan.name === name);
    if (!agent) {
      const names = this.#agents.map(({ plan }) => plan.name).join(", ");
      return err("not_found", `the cluster has no agent or region ${JSON.stringify(name)}`, {
        hint: `its regions are ${this.#options.regions.join(", ")}, and its agents are ${names}`,
      });
    }
    if (action === "start" && agent.isRunning) return ok(`${name} is already running`);
    if (action !== "start" && !agent.isRunning)
      return err("conflict", `${name} is not running`, { hint: `start it with \`drover cluster start ${name}\`` });
    switch (action) {
      case "start":
        agent.start();
        await this.#setCut(name, false);
        return ok(`${name} is starting`);
      case "kill":
        await agent.kill();
        return ok(`${name} was killed`);
      case "cut":
        await this.#setCut(name, true);
        return ok(`${name} is cut off from the other agents, but still answers at ${agent.address}`);
      case "heal":
        await this.#setCut(name, false);
        return ok(`${name} can reach the other agents`);
    }
  }

  async #actOnRegion(action: Action, region: string): Promise<Result<string>> {
    const agents = this.#agents.filter(({ plan }) => plan.region === region);
    if (action === "kill" || action === "start") {
      await Promise.all(agents.map(({ plan }) => this.#act(action, plan.name)));
      return ok(`the agents of ${region} ${action === "kill" ? "were killed" : "are starting"}`);
    }
    await this.#setCut(region, action === "cut");
    if (action === "heal") return ok(`${region} can reach the other regions`);
    return ok(`${region} is cut off from the other regions, but still answers at ${agents[0]?.address}`);
  }

  async #setCut(name: string, isCut: boolean): Promise<void> {
    if (isCut) this.#cut.add(name);
    else this.#cut.delete(name);
    await Promise.all(this.#agents.map((agent) => agent.block(this.#portsHiddenFrom(agent.plan))));
  }

  /**
   * Returns the RPC and gossip ports that an agent must block. An agent that is cut off blocks those of all agents,
   * including its own. If a region is cut off, the agents on each side block the ports of the other side.
   */
  #portsHiddenFrom(own: AgentPlan): number[] {
    const isHidden = ({ region }: AgentPlan): boolean =>
      this.#cut.has(own.name) || (region !== own.region && (this.#cut.has(region) || this.#cut.has(own.region)));
    return this.#agents.flatMap(({ plan }) => (isHidden(plan) ? [plan.ports.rpc, plan.ports.serf] : []));
  }
}

/**
 * Returns the error for an agent that could not start. It quotes the end of the agent's log, because the file is about
 * to be removed.
 */
function startFailureOf({ plan, logPath }: ClusterAgent): FailureError {
  const lines = readFileSync(logPath, "utf8").trimEnd().split("\n").slice(-LOG_LINES);
  return new FailureError(failure("unavailable", `${plan.name} could not start:\n${lines.join("\n")}`));
}
