import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { get } from "node:http";
import { createServer } from "node:net";
import { report } from "./ratio.ts";

const VERSION_PAIRS = 25;
const START_PAIRS = 11;
const POLL_MS = 5;
const AGENTS = 5;
const SETTLE_MS = 60_000;
const STARTS = 5;
const START_LIMIT_MS = 300_000;

/** Compares the time of `drover version` with that of a Node process that does nothing. The two take turns. */
export async function version(): Promise<boolean> {
  const ratios: number[] = [];
  for (let pair = 0; pair < VERSION_PAIRS; pair++) ratios.push(time(["bin/drover", "version"]) / time(["-e", "0"]));
  return report({ name: "CLI version ÷ bare node", values: ratios, atMost: 1.15 });
}

function time(args: readonly string[]): number {
  const began = performance.now();
  if (spawnSync(process.execPath, args).status !== 0) throw new Error(`${args.join(" ")} failed`);
  return performance.now() - began;
}

/** Compares the time until `agent -dev` answers `/v1/metrics` with the time of a Node process that does nothing. */
export async function agentStart(): Promise<boolean> {
  const ratios: number[] = [];
  for (let pair = 0; pair < START_PAIRS; pair++) {
    const [port, rpc, serf] = [await freePort(), await freePort(), await freePort()];
    const began = performance.now();
    const agent = spawnDevAgent(port, rpc, serf);
    while (!(await answersMetrics(port))) {
      if (agent.exitCode !== null) throw new Error("the agent has not started");
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    const startMs = performance.now() - began;
    await stopAgent(agent);
    ratios.push(startMs / time(["-e", "0"]));
  }
  return report({ name: "start of a dev agent to its first HTTP answer ÷ bare node", values: ratios, atMost: 4 });
}

function answersMetrics(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { host: "127.0.0.1", port, path: "/v1/metrics", agent: false };
    get(options, (answer) => resolve(answer.resume().statusCode === 200)).on("error", () => resolve(false));
  });
}

function spawnDevAgent(http: number, rpc: number, serf: number): ChildProcess {
  const args = ["bin/drover", "agent", "-dev", "-http-port", http, "-rpc-port", rpc, "-serf-port", serf];
  return spawn(process.execPath, args.map(String), { stdio: "ignore" });
}

/**
 * Compares the memory of `agent -dev` with that of a Node process that does nothing. The agent has no job, and its node
 * has been ready for a minute.
 */
export async function memory(): Promise<boolean> {
  const agents: ChildProcess[] = [];
  const bare: ChildProcess[] = [];
  try {
    for (let count = 0; count < AGENTS; count++) {
      const [http, rpc, serf] = [await freePort(), await freePort(), await freePort()];
      agents.push(spawnDevAgent(http, rpc, serf));
      bare.push(spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio: "ignore" }));
      await untilReady(http);
    }
    await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
    return report({
      name: "RSS of an idle dev agent ÷ bare node",
      values: agents.map((agent, at) => rssKib(agent) / rssKib(bare[at] as ChildProcess)),
      atMost: 2.5,
    });
  } finally {
    for (const child of bare) child.kill("SIGKILL");
    await Promise.all(agents.map(stopAgent));
  }
}

function rssKib(child: ChildProcess): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1]);
}

/** Measures the seconds from `npm start` until the hello job answers. Everything is already installed and built. */
export async function start(): Promise<boolean> {
  const seconds: number[] = [];
  for (let count = 0; count <= STARTS; count++) {
    const port = await freePort();
    const began = performance.now();
    const child = spawn("npm", ["start", "--silent", "--", "-http-port", String(port)], {
      stdio: ["ignore", "pipe", "inherit"],
      detached: true,
    });
    try {
      await answering(child);
      // The first start may still have to build, so it does not count.
      if (count > 0) seconds.push((performance.now() - began) / 1000);
    } finally {
      await stopGroup(child);
    }
  }
  return report({ name: "npm start, warm, to a running job, in seconds", values: seconds, atMost: 3 });
}

function answering(child: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let said = "";
    const timer = setTimeout(() => reject(new Error(`npm start did not answer:\n${said}`)), START_LIMIT_MS);
    child.stdout?.on("data", (chunk: Buffer) => {
      said += chunk.toString();
      if (!said.includes("instances answer")) return;
      clearTimeout(timer);
      resolve();
    });
    child.once("exit", () => {
      clearTimeout(timer);
      reject(new Error(`npm start ended:\n${said}`));
    });
  });
}

/** Sends SIGINT to the whole process group, as Ctrl-C in a terminal does. npm does not pass the signal on. */
async function stopGroup(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.pid === undefined) return;
  const exit = new Promise((resolve) => child.once("exit", resolve));
  process.kill(-child.pid, "SIGINT");
  await exit;
}

async function stopAgent(child: ChildProcess): Promise<void> {
  const exit = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGINT");
  await exit;
}

async function untilReady(port: number): Promise<void> {
  for (;;) {
    const nodes = await fetch(`http://127.0.0.1:${port}/v1/nodes`).then(
      (answer) => answer.json() as Promise<{ Status: string }[]>,
      () => [],
    );
    if (nodes.some((node) => node.Status === "ready")) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}
