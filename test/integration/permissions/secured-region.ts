import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AgentProcess, type AllocRow, freePorts, freeTcpPorts, killStrays, until } from "#test/support";

export interface Answer {
  readonly status: number;
  readonly text: string;
  readonly hint: string;
  readonly index: number;
  readonly nextToken: string | null;
}

/** A token with a policy of its own. */
export interface User {
  readonly secret: string;
  readonly accessor: string;
  readonly policy: string;
}

/**
 * A server and a client with access control. Requests go to the client, so that they also test its tunnel to the
 * server.
 */
export class SecuredRegion {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-permissions-"));
  readonly root = randomUUID();
  readonly #agents: AgentProcess[] = [];
  dnsPorts: readonly number[] = [];
  /** The nodes that the region had after the client's attempt to join without an introduction token. */
  nodesBeforeIntroduction: unknown;

  get address(): string {
    return this.#agents.at(-1)?.address ?? "";
  }

  async start(): Promise<void> {
    const ports = await freePorts();
    this.dnsPorts = await freeTcpPorts(2);
    const server = await AgentProcess.start(this.#configure("server", ""), this.folder, ports, "health");
    this.#agents.push(server);
    await this.manage("PUT /v1/acl/bootstrap", { BootstrapSecret: this.root });
    const starting = AgentProcess.start(
      this.#configure("client", `servers = ["127.0.0.1:${ports.rpc}"] gc_keep_logs_mb = 10`),
      this.folder,
      undefined,
      "health",
    );
    await until("the refusal of the node", () => server.output.includes("it has no introduction token"));
    this.nodesBeforeIntroduction = await this.manage("GET /v1/nodes");
    const token = await this.manage<{ JWT: string }>("PUT /v1/acl/identity/client-introduction-token", {});
    writeFileSync(join(this.folder, "client/client/intro_token.jwt"), token.JWT);
    this.#agents.push(await starting);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill()));
    killStrays(this.folder);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Sends a request with a token. `line` is a method and a path, such as `GET /v1/jobs`. */
  async send(secret: string, line: string, body?: unknown): Promise<Answer> {
    const [method = "", path] = line.split(" ");
    const sent = {
      method,
      headers: { "X-Nomad-Token": secret },
      body: body === undefined ? null : JSON.stringify(body),
    };
    const response = await fetch(`${this.address}${path}`, sent);
    const { status, headers } = response;
    const [hint, index] = [headers.get("x-drover-hint") ?? "", Number(headers.get("x-nomad-index"))];
    return { status, text: await response.text(), hint, index, nextToken: headers.get("x-nomad-nexttoken") };
  }

  /** Sends a request with the management token and returns the parsed answer. Throws if the request fails. */
  async manage<T>(line: string, body?: unknown): Promise<T> {
    const { status, text } = await this.send(this.root, line, body);
    if (status >= 300) throw new Error(`${line}: ${status} ${text}`);
    return JSON.parse(text || "null") as T;
  }

  async putPolicy(name: string, rules: string, job?: object): Promise<void> {
    await this.manage(`PUT /v1/acl/policy/${name}`, { Name: name, Rules: rules, JobACL: job });
  }

  async user(rules: string, more: object = {}): Promise<User> {
    const policy = randomUUID();
    await this.putPolicy(policy, rules);
    const body = { Type: "client", Policies: [policy], ...more };
    const token = await this.manage<{ SecretID: string; AccessorID: string }>("PUT /v1/acl/token", body);
    return { secret: token.SecretID, accessor: token.AccessorID, policy };
  }

  /**
   * Registers a job, waits until one of its allocations has the client status `status`, and returns that allocation.
   */
  async run(
    namespace: string,
    job: object,
    status = "running",
  ): Promise<AllocRow & { EvalID: string; NodeID: string }> {
    await this.manage(`PUT /v1/jobs?namespace=${namespace}`, job);
    const line = `GET /v1/job/${(job as { Job: { ID: string } }).Job.ID}/allocations?namespace=${namespace}`;
    return until(line, async () =>
      (await this.manage<(AllocRow & { EvalID: string; NodeID: string })[]>(line)).find(
        (row) => row.ClientStatus === status,
      ),
    );
  }

  #configure(role: "server" | "client", settings: string): string[] {
    const config = `data_dir = "${join(this.folder, role)}"
      acl { enabled = true  token_min_expiration_ttl = "1s" }
      ports { dns = ${this.dnsPorts[this.#agents.length]} }
      plugin "raw_exec" { config { enabled = true } }
      ${role} { enabled = true  ${settings} }`;
    writeFileSync(join(this.folder, `${role}.hcl`), config);
    return ["-config", `${role}.hcl`];
  }
}
