import { type ChildProcess, fork } from "node:child_process";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { type ClusterPlan, configOf } from "./agent-config.ts";
import { type AgentPlan, HOST, privatePath } from "./layout.ts";

/** One agent of a local cluster, which may be killed and started again. */
export class ClusterAgent {
  readonly plan: AgentPlan;
  readonly address: string;
  readonly logPath: string;
  readonly #configPath: string;
  readonly #failed: (agent: ClusterAgent) => void;
  #child: ChildProcess | undefined;

  /** `failed` is called when the agent exits although `kill` was not called. */
  constructor(plan: AgentPlan, cluster: ClusterPlan, failed: (agent: ClusterAgent) => void) {
    this.plan = plan;
    this.address = `https://${HOST}:${plan.ports.http}`;
    this.logPath = privatePath(cluster.folder, `${plan.name}.log`);
    this.#configPath = privatePath(cluster.folder, `${plan.name}.hcl`);
    this.#failed = failed;
    writeFileSync(this.#configPath, configOf(plan, cluster));
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  start(): void {
    const log = openSync(this.logPath, "a");
    const child = fork(new URL("./agent-main.js", import.meta.url), ["agent", "-config", this.#configPath], {
      stdio: ["ignore", log, log, "ipc"],
      // Ctrl-C must reach only the cluster's own process, which then stops the agents and their tasks in order.
      detached: true,
    });
    closeSync(log);
    this.#child = child;
    child.on("error", () => undefined);
    child.once("close", () => {
      this.#child = undefined;
      if (!child.killed) this.#failed(this);
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child) await new Promise((resolve) => child.once("close", resolve).kill("SIGKILL"));
  }

  /** Blocks the agent's traffic on these ports and unblocks all others. Resolves when the change is in effect. */
  async block(ports: readonly number[]): Promise<void> {
    const child = this.#child;
    if (!child) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        child.off("message", done).off("close", done);
        resolve();
      };
      child.on("message", done).on("close", done).send(ports);
    });
  }
}
