import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Secret } from "#core/base";
import type { Node } from "#core/model";
import type { NodeUp } from "#core/rpc";
import { sampleNode } from "#test/models";
import { type AgentPorts, AgentProcess, type AllocRow, freePorts, killStrays, scriptJob, until } from "#test/support";
import { Api, withToken } from "./api.ts";
import { callAsNode, credentialsOf } from "./rpc.ts";

export const GOSSIP_KEY = "s".repeat(32);
const SERVER = `server {
  enabled = true
  heartbeat_grace = "24h"
  failover_heartbeat_ttl = "24h"
  oidc_issuer = "http://127.0.0.1"
  encrypt = "${btoa(GOSSIP_KEY)}"
}
client { enabled = true  gc_disk_usage_threshold = 100 }
telemetry { prometheus_metrics = true }`;

interface JobParts {
  readonly script?: string;
  readonly job?: object;
  readonly group?: object;
  readonly task?: object;
}

/**
 * Returns a job in the namespace `team`. With a script, it runs on the real client. Without one, it is placed on
 * `Region.silentNode`, which runs nothing.
 */
export function teamJob(id: string, { script, job, group, task }: JobParts = {}): { Job: object } {
  const small = { Resources: { CPU: 1, MemoryMB: 10 }, ...task };
  const { Job } = scriptJob(id, script ?? "true", { group: { ...group }, task: small }) as { Job: object };
  return { Job: { ...Job, Namespace: "team", Datacenters: [script === undefined ? "silent" : "real"], ...job } };
}

export function newNode(datacenter: string): Node {
  const attributes = { "nomad.version": "2.0.0" };
  return sampleNode(1, { id: randomUUID(), secretId: new Secret(randomUUID()), datacenter, attributes });
}

/** Two real agents: one is a server with a client, and the other only a client. */
export class Region {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-permissions-"));
  readonly managementToken = randomUUID();
  /** This node is registered but runs nothing, so its allocations cost no processes and never change on their own. */
  readonly silentNode = newNode("silent");
  readonly server: Api;
  readonly client: Api;
  #lastNodeCall: Promise<unknown> = Promise.resolve();
  /** The socket of the task that `useSocketOf` has chosen. */
  readonly task = new Api(80, { socketPath: join(this.folder, "api.sock") });
  readonly ports: Readonly<Record<"server" | "client", AgentPorts>>;
  hasAccessControl = false;
  #agents: AgentProcess[] = [];

  private constructor(server: AgentPorts, client: AgentPorts) {
    this.ports = { server, client };
    this.server = new Api(server.http);
    this.client = new Api(client.http);
  }

  static async create(): Promise<Region> {
    return new Region(await freePorts(), await freePorts());
  }

  async start(hasAccessControl: boolean): Promise<void> {
    this.hasAccessControl = hasAccessControl;
    await this.#startAgent("server", SERVER);
    if (hasAccessControl) await this.bootstrap();
    await this.#startClient(["-client-intro-token", await this.introduction()]);
    await this.put("/v1/namespace", { Name: "team" });
    await this.addNode(this.silentNode);
  }

  /** Restarts both agents with access control on or off. The state and the tasks remain. */
  async restart(hasAccessControl: boolean): Promise<void> {
    await this.#kill();
    this.hasAccessControl = hasAccessControl;
    await this.#startAgent("server", SERVER);
    await this.#startClient([]);
  }

  async stop(): Promise<void> {
    await this.#kill();
    killStrays(this.folder);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /**
   * Points `task` at the API socket of an allocation. It uses a symlink, because the real path may be too long for a
   * Unix socket.
   */
  useSocketOf(allocId: string): void {
    symlinkSync(`client/alloc/${allocId}/main/secrets/api.sock`, join(this.folder, "api.sock"));
  }

  get output(): string {
    return this.#agents.map(({ output }) => output).join("");
  }

  bootstrap(): Promise<unknown> {
    const body = JSON.stringify({ BootstrapSecret: this.managementToken });
    return this.server.send({ method: "PUT", path: "/v1/acl/bootstrap", body }, {});
  }

  /** Sends a request with the management token, and throws unless it succeeds. */
  async manage<T>(method: string, path: string, body?: object): Promise<T> {
    const call = { method, path, body: body && JSON.stringify(body) };
    const { status, text } = await this.server.send(call, withToken(this.managementToken));
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`);
    return JSON.parse(text || "null") as T;
  }

  get<T>(path: string): Promise<T> {
    return this.manage("GET", path);
  }

  put<T = { ID: string }>(path: string, body?: object): Promise<T> {
    return this.manage("PUT", path, body);
  }

  /** Waits until a list has an item, and returns its id. */
  firstId(path: string): Promise<string> {
    return until(`${path} lists something`, async () => (await this.get<{ ID: string }[]>(path))[0]?.ID);
  }

  async policy(Rules: string, more: object = {}, Name: string = randomUUID()): Promise<string> {
    await this.put(`/v1/acl/policy/${Name}`, { Name, Rules, ...more });
    return Name;
  }

  /** Creates a client token that has one policy for each string in `rules`. */
  async token(rules: readonly string[], more: object = {}): Promise<{ AccessorID: string; SecretID: string }> {
    const Policies = await Promise.all(rules.map((each) => this.policy(each)));
    return this.put("/v1/acl/token", { Type: "client", Policies, ...more });
  }

  /** Returns an introduction token. On a busy machine, the matrix takes longer than the default of five minutes. */
  async introduction(NodePool = "default"): Promise<string> {
    const request = { NodePool, TTL: "30m" };
    return (await this.put<{ JWT: string }>("/v1/acl/identity/client-introduction-token", request)).JWT;
  }

  async addNode(node = newNode("spare")): Promise<Node> {
    await this.#asNode({ register: node, introductionToken: await this.introduction() });
    await this.#asNode({ heartbeat: { credentials: credentialsOf(node), status: "ready" } });
    return node;
  }

  /** Registers a job, and returns the id of its allocation. */
  async place(id: string, parts: JobParts = {}, namespace = "team"): Promise<string> {
    const { Index } = await this.put<{ Index: number }>(`/v1/jobs?namespace=${namespace}`, teamJob(id, parts));
    return this.firstId(`/v1/job/${id}/allocations?namespace=${namespace}&index=${Index}&wait=1s`);
  }

  async running(allocId: string): Promise<string> {
    const status = async () => (await this.get<AllocRow>(`/v1/allocation/${allocId}`)).ClientStatus;
    return until(`${allocId} runs`, async () => (await status()) === "running" && allocId);
  }

  /** Places a job on the silent node, and returns a signed identity of its task. */
  async workloadIdentity(jobId: string, namespace = "team", settings: object = {}): Promise<string> {
    const Identities = [{ Name: "api", Audience: ["nomadproject.io"], Env: true, ...settings }];
    const allocId = await this.place(jobId, { task: { Identities } }, namespace);
    const workload = { allocId, task: "main", name: "api" };
    return this.#asNode({ sign: { credentials: credentialsOf(this.silentNode), workload } });
  }

  nodeIdentity(node: Node): Promise<string> {
    return this.#asNode({ sign: { credentials: credentialsOf(node), workload: null } });
  }

  /** Makes one call at a time, because the server ends the older stream of a node when it opens another. */
  async #asNode(call: Partial<NodeUp>): Promise<string> {
    const answer = this.#lastNodeCall.then(() => callAsNode(this.ports.server.rpc, call));
    this.#lastNodeCall = answer.catch(() => undefined);
    const { callId, failure, token } = await answer;
    if (callId === 0) throw new Error("the server has ended the node's stream without an answer");
    if (failure) throw new Error(failure.message);
    return token;
  }

  #startClient(flags: readonly string[]): Promise<void> {
    const config = `datacenter = "real"
      client { enabled = true  gc_disk_usage_threshold = 100  gc_keep_logs_mb = 10  servers = ["127.0.0.1:${this.ports.server.rpc}"] }
      plugin "raw_exec" { config { enabled = true } }`;
    return this.#startAgent("client", config, flags);
  }

  async #startAgent(name: "server" | "client", config: string, flags: readonly string[] = []): Promise<void> {
    const acl = `enabled = ${this.hasAccessControl}  token_min_expiration_ttl = "1ms"  replication_token = "${this.managementToken}"`;
    writeFileSync(join(this.folder, `${name}.hcl`), `${config}\nenable_debug = true\nacl { ${acl} }\n`);
    const args = ["-config", `${name}.hcl`, "-data-dir", join(this.folder, name), ...flags];
    this.#agents.push(await AgentProcess.start(args, this.folder, this.ports[name], "health"));
  }

  async #kill(): Promise<void> {
    this.server.close();
    this.client.close();
    this.task.close();
    await Promise.all(this.#agents.splice(0).map((agent) => agent.kill()));
  }
}
