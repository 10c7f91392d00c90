import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { orThrow } from "#core/base";
import { until } from "./agent-process.ts";
import { component } from "./components.ts";
import { freeTcpPorts } from "./free-ports.ts";

const LOG_LENGTH_MAX = 100_000;

/** A real OpenBao server in development mode. It speaks Vault's API. */
export class VaultProcess {
  readonly address: string;
  readonly token = "root-token";
  readonly #child: ChildProcess;
  #output = "";
  #log = "";

  private constructor(host: string) {
    this.address = `http://${host}`;
    const flags = ["-dev", "-dev-no-store-token", `-dev-root-token-id=${this.token}`, `-dev-listen-address=${host}`];
    this.#child = spawn(component("bao") ?? "bao", ["server", ...flags], { stdio: ["ignore", "pipe", "pipe"] });
    this.#child.stderr?.on(
      "data",
      (chunk: Buffer) => (this.#log = (this.#log + chunk.toString()).slice(-LOG_LENGTH_MAX)),
    );
    this.#child.stdout?.on("data", (chunk: Buffer) => (this.#output += chunk.toString()));
  }

  static async start(): Promise<VaultProcess> {
    const [port] = await freeTcpPorts(1);
    const vault = new VaultProcess(`127.0.0.1:${port}`);
    await until("OpenBao is ready", () => vault.#output.includes("Root Token:"));
    return vault;
  }

  get log(): string {
    return this.#log;
  }

  async call<T>(path: string, body?: object, token: string = this.token): Promise<T> {
    const headers = { "x-vault-token": token };
    const answer = await fetch(`${this.address}/v1/${path}`, {
      headers,
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
    return JSON.parse(text || "null") as T;
  }

  /** Returns the `vault` block for the configuration of an agent. Tasks can log in after `trust`. */
  agentBlock(more = ""): string {
    return `vault {\nenabled = true\naddress = "${this.address}"\n${more}\n}\n`;
  }

  /** Creates the same objects as `drover setup vault`, for the region of this agent. */
  async trust(agentAddress: string, namespace = ""): Promise<void> {
    // Fetch the keys first. The first request makes the server generate its RSA key, which on a busy machine takes
    // longer than the setup waits.
    await (await fetch(`${agentAddress}/.well-known/jwks.json`)).text();
    const { vaultSetup } = await import("#cli/setup");
    const env = { VAULT_ADDR: this.address, VAULT_TOKEN: this.token, VAULT_NAMESPACE: namespace };
    const setup = orThrow(vaultSetup(env, { url: `${agentAddress}/.well-known/jwks.json`, caPem: "" }, "secret"));
    for (const resource of setup.resources) orThrow(await resource.create());
    setup.close();
  }

  /** Creates a role with which every task may log in, and read and write these paths. */
  async addRole(name: string, paths: readonly string[], settings: object = {}): Promise<void> {
    const policy = paths.map((path) => `path "${path}" { capabilities = ["read", "list", "update"] }`).join("\n");
    await this.call(`sys/policies/acl/${name}`, { policy });
    const role = { role_type: "jwt", bound_audiences: ["vault.io"], user_claim: "sub", token_period: "30m" };
    await this.call(`auth/jwt-nomad/role/${name}`, { ...role, token_policies: [name], ...settings });
  }

  async connectDatabase(url: string): Promise<void> {
    await this.call("sys/mounts/database", { type: "database" });
    await this.call("database/config/postgres", {
      plugin_name: "postgresql-database-plugin",
      connection_url: url,
      allowed_roles: "*",
      username_template: "v-{{.RoleName}}-{{random 8}}",
    });
  }

  /** Lets `database/creds/NAME` create users whose names begin with `v-NAME-`. */
  async addDatabaseRole(name: string, ttlSeconds: number, maxTtlSeconds = 3600): Promise<void> {
    await this.call(`database/roles/${name}`, {
      db_name: "postgres",
      creation_statements: `SET password_encryption = md5; CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
      revocation_statements: 'DROP ROLE IF EXISTS "{{name}}"',
      default_ttl: ttlSeconds,
      max_ttl: maxTtlSeconds,
    });
  }

  /** Returns the names below a path. Vault answers with 404 if there are none. */
  async list(path: string): Promise<string[]> {
    try {
      return (await this.call<{ data: { keys?: string[] } }>(`${path}?list=true`)).data.keys ?? [];
    } catch (error) {
      if (String(error).includes(": 404 ")) return [];
      throw error;
    }
  }

  async seal(): Promise<void> {
    await this.call("sys/seal", {});
  }

  async unseal(): Promise<void> {
    await this.call("sys/unseal", { key: /Unseal Key: (\S+)/.exec(this.#output)?.[1] });
  }

  async stop(): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}
