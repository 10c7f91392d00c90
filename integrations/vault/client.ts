import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import type NodeVault from "node-vault";
import { err, ok, type Result } from "#core/base";
import type { VaultAddress } from "./address.ts";

const CALL_TIMEOUT_MS = 5000;
const CONNECTIONS_MAX = 8;

/** Sends requests to Vault with one token. */
export class VaultClient {
  readonly #address: VaultAddress;
  readonly #agents: { readonly httpAgent: HttpAgent; readonly httpsAgent: HttpsAgent };
  #package: Promise<NodeVault.client> | undefined;

  constructor(address: VaultAddress) {
    this.#address = address;
    // With its own agent, node-vault would skip the check of certificates even for VAULT_SKIP_VERIFY=false.
    this.#agents = {
      httpAgent: new HttpAgent({ maxSockets: CONNECTIONS_MAX }),
      httpsAgent: new HttpsAgent({ maxSockets: CONNECTIONS_MAX, ...address.tls }),
    };
  }

  /** Calls a path below `/v1`. The result is partial, because something other than Vault may have answered. */
  async call<T>(method: "GET" | "POST" | "DELETE", path: string, json?: object): Promise<Result<Partial<T>>> {
    const client = await (this.#package ??= this.#load());
    try {
      const options = { ...this.#agents, method, path: `/${path}`, json, timeout: CALL_TIMEOUT_MS };
      return ok(((await client.request(options)) || {}) as Partial<T>);
    } catch (error) {
      return this.#explain(error as Partial<NodeVault.ApiResponseError>, `${method} ${path}`);
    }
  }

  close(): void {
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  async #load(): Promise<NodeVault.client> {
    const { default: connect } = await import("node-vault");
    const { url, namespace, token } = this.#address;
    // The package would otherwise print the bodies of requests, which contain keys, whenever DEBUG is set.
    return connect({ endpoint: url, namespace, token: token.reveal("authenticate"), debug: () => undefined });
  }

  /** The error does not become the cause of the failure, because it contains the request with its token. */
  #explain({ response, message = "" }: Partial<NodeVault.ApiResponseError>, request: string): Result<never> {
    const [vault, reason] = [`Vault at ${this.#address.url}`, message.trim().replace(/\s+/g, " ")];
    const status = response?.statusCode;
    if (status === undefined || status > 500)
      return err("unavailable", `${vault} is not available: ${reason || "the connection failed"}`, {
        hint: "check that Vault is running, unsealed and reachable from this machine",
      });
    const refusal = `${vault} refused ${request}: ${reason}`;
    if (status === 403)
      return err("denied", refusal, {
        hint: "check that the Vault token is valid and that its policy allows this path",
      });
    return err(status === 404 ? "not_found" : "invalid", refusal);
  }
}
