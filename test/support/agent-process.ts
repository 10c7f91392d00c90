import { type ChildProcess, spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { checkout } from "./checkout.ts";
import { freeTcpPorts } from "./free-ports.ts";

/** The time limit for an agent to become ready. Raise it for long runs on an overloaded machine. */
const READY_MS = Number(process.env["DROVER_TEST_READY_MS"] ?? 60_000);
const LEAVE_MS = 15_000;
const OUTPUT_MAX = 40_000;

/** The entry point of an agent whose network `AgentProcess.block` can cut. */
export const cuttableAgent = join(checkout, "dist/cli/cluster/agent-main.js");

export interface AgentPorts {
  /** The address on which the agent listens, if that is not 127.0.0.1. */
  readonly host?: string;
  readonly http: number;
  readonly rpc: number;
  readonly serf: number;
}

/** The state to wait for: a node is ready, the agent is healthy, the agent answers, or it says that it has started. */
type Readiness = "node" | "health" | "answer" | "started";
const paths = { health: "/v1/agent/health", answer: "/v1/agent/self" } as const;

/** A real agent as a child process. What it prints is also written to `agent-PID.log` in its folder. */
export class AgentProcess {
  readonly address: string;
  readonly #child: ChildProcess;
  #output = "";

  private constructor(child: ChildProcess, ports: AgentPorts, folder: string) {
    this.#child = child;
    this.address = `http://${hostOf(ports)}:${ports.http}`;
    const log = createWriteStream(join(folder, `agent-${child.pid}.log`));
    // The test may have removed its folder already.
    log.on("error", () => {});
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Buffer) => {
        log.write(chunk);
        this.#output = (this.#output + chunk.toString()).slice(-OUTPUT_MAX);
      });
    }
    child.once("close", () => log.end());
  }

  /**
   * Starts an agent with these arguments. Resolves when it has reached the state that `until` names. `wrapper` is a
   * command such as nsenter, which replaces itself with the agent.
   */
  static async start(
    args: readonly string[],
    folder: string,
    ports?: AgentPorts,
    until: Readiness = "node",
    wrapper: readonly string[] = [],
    script = join(checkout, "bin/drover"),
  ): Promise<AgentProcess> {
    const own = ports ?? (await freePorts());
    const flags = ["-bind", hostOf(own), "-http-port", own.http, "-rpc-port", own.rpc, "-serf-port", own.serf];
    const [program, ...words] = [...wrapper, process.execPath, script, "agent", ...args, ...flags];
    const child = spawn(String(program), words.map(String), {
      cwd: folder,
      stdio: script === cuttableAgent ? ["ignore", "pipe", "pipe", "ipc"] : ["ignore", "pipe", "pipe"],
    });
    const agent = new AgentProcess(child, own, folder);
    if (await agent.#isReady(until)) return agent;
    await agent.stop();
    throw new Error(`the agent did not get ready:\n${agent.output}`);
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  get output(): string {
    return this.#output;
  }

  get isAlive(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Sends a signal to the process. Tests use this to pause and resume it. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Blocks the traffic on these ports, and unblocks all others. The agent's script must be `cuttableAgent`. */
  async block(ports: readonly number[]): Promise<void> {
    if (this.isAlive) await new Promise((resolve) => this.#child.once("message", resolve).send(ports));
  }

  async kill(): Promise<void> {
    if (!this.isAlive) return;
    const exited = this.#exited();
    this.#child.kill("SIGKILL");
    await exited;
  }

  async stop(): Promise<number | null> {
    if (!this.isAlive) return this.#child.exitCode;
    const exited = this.#exited();
    this.#child.kill("SIGINT");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), LEAVE_MS);
    await exited;
    clearTimeout(timer);
    return this.#child.exitCode;
  }

  /** Sends a GET request, or a PUT request if there is a body. Returns the parsed answer. */
  async call<T>(path: string, body?: unknown, method = body === undefined ? "GET" : "PUT"): Promise<T> {
    const answer = await fetch(
      this.address + path,
      body === undefined ? { method } : { method, body: JSON.stringify(body) },
    );
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
    return JSON.parse(text) as T;
  }

  #exited(): Promise<unknown> {
    return new Promise((resolve) => this.#child.once("exit", resolve));
  }

  async #isReady(wanted: Readiness): Promise<boolean> {
    const startMs = Date.now();
    while (Date.now() < startMs + READY_MS && this.isAlive) {
      if (await this.#hasReached(wanted)) return true;
      // Poll less often the longer the start takes, because frequent polls would slow a busy machine down further.
      await new Promise((resolve) => setTimeout(resolve, Math.max(50, (Date.now() - startMs) / 20)));
    }
    return false;
  }

  async #hasReached(wanted: Readiness): Promise<boolean> {
    if (wanted === "started") return this.#output.includes("agent started");
    return wanted === "node" ? this.#hasReadyNode() : this.#answers(paths[wanted]);
  }

  async #hasReadyNode(): Promise<boolean> {
    const nodes = await this.call<{ Status: string }[]>("/v1/nodes").catch(() => []);
    return nodes.some((node) => node.Status === "ready");
  }

  #answers(path: string): Promise<boolean> {
    return this.call(path).then(
      () => true,
      () => false,
    );
  }
}

export function hostOf({ host = "127.0.0.1" }: AgentPorts): string {
  return host;
}

export async function freePorts(): Promise<AgentPorts> {
  const [http, rpc, serf] = (await freeTcpPorts(3)) as [number, number, number];
  return { http, rpc, serf };
}

/** Polls `look` until it returns something other than undefined or false, and returns that. Throws after `limitMs`. */
export async function until<T>(
  what: string,
  look: () => Promise<T | undefined | false> | T | undefined | false,
  limitMs = 60_000,
  pauseMs = 100,
): Promise<T> {
  const deadline = Date.now() + limitMs;
  for (;;) {
    const found = await look();
    if (found !== undefined && found !== false) return found;
    if (Date.now() > deadline) throw new Error(`${what}: not within ${limitMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
