import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { until } from "./agent-process.ts";
import { component } from "./components.ts";
import { freeTcpPorts } from "./free-ports.ts";

/** A real OpenBao server in development mode. It speaks Vault's API. */
export class VaultProcess {
  readonly address: string;
  readonly token = "root-token";
  readonly #child: ChildProcess;
  #output = "";

  private constructor(host: string) {
    this.address = `http://${host}`;
    const flags = ["-dev", "-dev-no-store-token", `-dev-root-token-id=${this.token}`, `-dev-listen-address=${host}`];
    this.#child = spawn(component("bao") ?? "bao", ["server", ...flags], { stdio: ["ignore", "pipe", "ignore"] });
    this.#child.stdout?.on("data", (chunk: Buffer) => (this.#output += chunk.toString()));
  }

  static async start(): Promise<VaultProcess> {
    const [port] = await freeTcpPorts(1);
    const vault = new VaultProcess(`127.0.0.1:${port}`);
    await until("OpenBao is ready", () => vault.#output.includes("Root Token:"));
    return vault;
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

  async unseal(): Promise<void> {
    await this.call("sys/unseal", { key: /Unseal Key: (\S+)/.exec(this.#output)?.[1] });
  }

  async stop(): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}
