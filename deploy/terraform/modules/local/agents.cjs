"use strict";
// Makes the agents of one region match their description in main.tf (`apply`), or removes them (`destroy`). Each step
// looks at what is running, so a run that was interrupted can be repeated.
const { execFileSync, spawn, spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const fs = require("node:fs");
const https = require("node:https");
const { dirname, join } = require("node:path");
const { json } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");

const WAIT_MS = 120_000;
const STOP_MS = 20_000;
const POLL_MS = 250;
const REQUEST_MS = 10_000;
const COMMAND_MS = 180_000;
const DRAIN_DEADLINE = "2m";
/** The servers share the first block of ports. Each client has a block of its own, for its API and its tasks. */
const BLOCK_PORTS = 20;
const REGION_PORTS = 200;

const { FOLDER: folder, DESCRIPTION, SECRETS, DROVER_TOKEN, ...inherited } = process.env;
/** The user's variables may point to another cluster, and an agent must not inherit its token. */
const environment = Object.fromEntries(Object.entries(inherited).filter(([name]) => !/^(DROVER|NOMAD)_/.test(name)));
const privateFolder = join(folder, "private");
const settingsFile = join(privateFolder, "settings.json");
const authorityFile = join(privateFolder, "drover-agent-ca.pem");

const configOf = (agent) => join(folder, agent.name, "config");
const recordOf = (agent) => join(folder, agent.name, "agent.json");
const logOf = (agent) => join(folder, agent.name, "agent.log");
const isServer = (agent) => agent.role === "server";
const isClient = (agent) => agent.role === "client";
const readJson = (path) => JSON.parse(fs.readFileSync(path, "utf8"));

/** Returns the agents that have been started, each with its port, its process id and the revision of its settings. */
function recordedAgents() {
  const files = fs.readdirSync(folder).map((name) => recordOf({ name }));
  return files.filter((file) => fs.existsSync(file)).map(readJson);
}

/** Looks at the command line too, because another program may have the process id after a reboot. */
function isRunning(agent) {
  if (agent.pid === undefined) return false;
  const { stdout, error } = spawnSync("ps", ["-ww", "-o", "args=", "-p", String(agent.pid)], { encoding: "utf8" });
  if (error) throw new Error(`This module needs the program ps: ${error.message}`);
  return stdout.includes(configOf(agent));
}

/** Polls until `isDone` returns true. Returns false if the time runs out. */
async function eventually(isDone, limitMs) {
  for (const endMs = Date.now() + limitMs; Date.now() < endMs; await sleep(POLL_MS)) if (await isDone()) return true;
  return false;
}

async function stop(agent, signal) {
  for (const each of [signal, "SIGKILL"]) {
    if (!isRunning(agent)) return;
    process.kill(agent.pid, each);
    await eventually(() => !isRunning(agent), STOP_MS);
  }
}

class Region {
  #settings;
  #certifiedRoles = new Set();

  constructor(settings) {
    this.#settings = settings;
  }

  /** Runs a command of Drover. If `agent` is given, the command talks to it. */
  drover(args, agent) {
    const { program, token } = this.#settings;
    const api = agent && { DROVER_ADDR: `https://127.0.0.1:${agent.port}`, DROVER_CACERT: authorityFile };
    const env = { ...environment, ...api, DROVER_TOKEN: token };
    execFileSync(program, args, { cwd: privateFolder, env, stdio: "pipe", timeout: COMMAND_MS });
  }

  /** Returns the status and the body of an answer. The status is 0 if the agent does not answer. */
  get(agent, path, token = "") {
    const ca = this.#settings.trust.ca_cert_pem;
    const options = { ca, headers: { "X-Nomad-Token": token }, signal: AbortSignal.timeout(REQUEST_MS) };
    return new Promise((resolve) => {
      const request = https.get(`https://127.0.0.1:${agent.port}${path}`, options, async (answer) =>
        resolve({ status: answer.statusCode, body: await json(answer).catch(() => undefined) }),
      );
      request.on("error", () => resolve({ status: 0 }));
    });
  }

  /** Returns the files that an agent gets in addition to those of its description. */
  #ownFiles({ role, port }) {
    const { region, certificateDays, trust } = this.#settings;
    const [certificate, key] = [".pem", "-key.pem"].map((end) => join(privateFolder, `${region}-${role}-drover${end}`));
    if (!this.#certifiedRoles.has(role)) {
      for (const file of [certificate, key]) fs.rmSync(file, { force: true });
      this.drover(["tls", "cert", "create", `-${role}`, `-region=${region}`, `-days=${certificateDays}`]);
      this.#certifiedRoles.add(role);
    }
    const client = {
      network_interface: process.platform === "linux" ? "lo" : "lo0",
      min_dynamic_port: port + 1,
      max_dynamic_port: port + BLOCK_PORTS - 1,
    };
    const settings = role === "server" ? { server: { encrypt: trust.gossip_key } } : { ports: { http: port }, client };
    return {
      "ca.pem": trust.ca_cert_pem,
      "agent.pem": fs.readFileSync(certificate),
      "agent-key.pem": fs.readFileSync(key),
      "base.json": JSON.stringify(settings),
    };
  }

  configure(agent) {
    fs.mkdirSync(join(folder, agent.name), { recursive: true });
    fs.mkdirSync(configOf(agent), { recursive: true, mode: 0o700 });
    for (const [name, content] of Object.entries({ ...agent.files, ...this.#ownFiles(agent) }))
      fs.writeFileSync(join(configOf(agent), name), content);
  }

  /** The agent gets its own session and output, or Terraform would wait for it, and Ctrl-C would end it. */
  start(agent) {
    const log = fs.openSync(logOf(agent), "a");
    const options = { cwd: folder, env: environment, detached: true, stdio: ["ignore", log, log] };
    const child = spawn(this.#settings.program, ["agent", "-config", configOf(agent)], options);
    child.unref();
    const { name, role, port, revision } = Object.assign(agent, { pid: child.pid });
    fs.writeFileSync(recordOf(agent), JSON.stringify({ name, role, port, revision, pid: child.pid }));
  }

  /** Waits until a server has a leader, or a client has reached a server. */
  async awaitAgent(agent) {
    const isReady = async () => (await this.get(agent, "/v1/agent/health")).status === 200;
    if ((await eventually(async () => !isRunning(agent) || (await isReady()), WAIT_MS)) && isRunning(agent)) return;
    const lines = fs.readFileSync(logOf(agent), "utf8").split("\n").slice(-15).join("\n");
    throw new Error(
      `${agent.name} did not become ready. Remove the cause, or change first_port if a port is in use, and apply again. ` +
        `${logOf(agent)} ends with:\n${lines}`,
    );
  }

  /** Waits until all of these servers are healthy and vote, so that the region can spare one of them. */
  async awaitServers(servers) {
    let last;
    const isHealthy = async () => {
      last = await this.get(servers[0], "/v1/operator/autopilot/health", this.#settings.token);
      return last.status === 403 || (last.body?.Healthy && last.body.Voters.length === servers.length);
    };
    if (!(await eventually(isHealthy, WAIT_MS)))
      throw new Error(
        `The region lacks ${servers.length} healthy voters. Read the logs in ${folder}, and apply again.`,
      );
    if (last.status === 403)
      throw new Error("This change needs a management token. Set the input `token` or DROVER_TOKEN, and apply again.");
  }

  /** The tasks of a client keep running while it restarts. */
  async restart(agent) {
    this.configure(agent);
    this.drover(["config", "validate", configOf(agent)]);
    await stop(agent, "SIGTERM");
    this.start(agent);
    await this.awaitAgent(agent);
  }

  drain(client, limit) {
    if (isRunning(client)) this.drover(["node", "drain", "-self", "-enable", limit], client);
  }

  async remove(agent, signal) {
    await stop(agent, signal);
    const data = join(folder, agent.name, "data");
    if (isClient(agent) && fs.existsSync(join(data, "client"))) this.drover(["agent", "stop-tasks", "-data-dir", data]);
    fs.rmSync(join(folder, agent.name), { recursive: true, force: true });
  }
}

/** Adds what is known of each agent to its description. A client keeps its block of ports, or gets a free one. */
function wantedAgents({ agents, firstPort, program, certificateDays }, recorded) {
  const taken = new Set(recorded.map(({ port }) => port));
  const blocks = Array.from({ length: REGION_PORTS / BLOCK_PORTS }, (_, index) => firstPort + index * BLOCK_PORTS);
  const free = blocks.slice(1).filter((port) => !taken.has(port));
  return agents.map((agent) => {
    const record = recorded.find(({ name }) => name === agent.name);
    const port = agent.port ?? record?.port ?? free.shift();
    if (port === undefined)
      throw new Error(`No ports are free for ${agent.name}. Remove the old clients in an apply of their own.`);
    const revision = createHash("sha256")
      .update(JSON.stringify([agent, program, certificateDays]))
      .digest("hex");
    return { ...agent, port, revision, pid: record?.pid, isOutdated: record?.revision !== revision };
  });
}

async function apply() {
  const { trust, token } = JSON.parse(SECRETS);
  const settings = { ...JSON.parse(DESCRIPTION), trust, token: token ?? DROVER_TOKEN };
  fs.mkdirSync(folder, { recursive: true });
  fs.mkdirSync(privateFolder, { recursive: true, mode: 0o700 });
  // Terraform cannot pass variables to a destroy, so that reads them from this file.
  fs.writeFileSync(settingsFile, JSON.stringify(settings));
  fs.writeFileSync(authorityFile, trust.ca_cert_pem);
  fs.writeFileSync(join(privateFolder, "drover-agent-ca-key.pem"), trust.ca_key_pem);

  const region = new Region(settings);
  const recorded = recordedAgents();
  const wanted = wantedAgents(settings, recorded);
  const surplus = recorded.filter(({ name }) => !wanted.some((agent) => agent.name === name));
  const outdated = wanted.filter((agent) => agent.isOutdated && isRunning(agent));
  await converge(region, wanted, outdated, surplus);
}

async function converge(region, wanted, outdated, surplus) {
  // Servers that are down may include surplus ones, without which the others would have no majority.
  const stopped = [...wanted, ...surplus.filter(isServer)].filter((agent) => !isRunning(agent));
  for (const agent of stopped) region.configure(agent);
  for (const agent of stopped) region.start(agent);
  await Promise.all(stopped.map((agent) => region.awaitAgent(agent)));

  let servers = [...wanted, ...surplus].filter(isServer);
  if ([...outdated, ...surplus].some(isServer)) await region.awaitServers(servers);
  for (const server of outdated.filter(isServer)) {
    await region.restart(server);
    await region.awaitServers(servers);
  }
  for (const server of surplus.filter(isServer)) {
    await region.remove(server, "SIGINT");
    servers = servers.filter((other) => other !== server);
    await region.awaitServers(servers);
  }

  for (const client of outdated.filter(isClient)) await region.restart(client);
  const leaving = surplus.filter(isClient);
  // Without this, a drain could move tasks to a client that is drained next.
  for (const client of leaving.slice(1).filter(isRunning))
    region.drover(["node", "eligibility", "-self", "-disable"], client);
  for (const client of leaving) {
    region.drain(client, `-deadline=${DRAIN_DEADLINE}`);
    await region.remove(client, "SIGTERM");
  }
}

async function destroy() {
  if (fs.existsSync(settingsFile)) {
    const region = new Region(readJson(settingsFile));
    const agents = recordedAgents();
    for (const client of agents.filter(isClient)) {
      try {
        // Only a running client releases the mounts and networks of its tasks.
        region.drain(client, "-force");
      } catch (error) {
        process.stdout.write(`${client.name} was not drained, so its tasks are ended directly. ${error.message}\n`);
      }
      await region.remove(client, "SIGTERM");
    }
    await Promise.all(agents.filter(isServer).map((server) => region.remove(server, "SIGKILL")));
  }
  fs.rmSync(folder, { recursive: true, force: true });
  // The parent stays as long as it holds other regions or files.
  await fs.promises.rmdir(dirname(folder)).catch(() => undefined);
}

(process.argv[2] === "destroy" ? destroy() : apply()).catch((error) => {
  process.stderr.write(`${error.message}\n`);
  process.exit(1);
});
