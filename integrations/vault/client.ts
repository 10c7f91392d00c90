import type NodeVault from "node-vault";
import { err, ok, type Result, type Secret } from "#core/base";
import type { VaultAddress } from "./address.ts";
import { type Exchange, Transport } from "./transport.ts";

const CALL_TIMEOUT_MS = 5000;
const REASON_LENGTH_MAX = 500;
/** These statuses mean that a replica is behind, a rate limit is reached, or the server is a standby. */
const TEMPORARY_STATUSES = new Set([412, 429, 472, 473]);

interface Call {
  readonly token: Secret;
  readonly namespace: string;
  readonly method: "GET" | "POST" | "DELETE";
  /** A path below `/v1`, without escapes. */
  readonly path: string;
  readonly query?: string;
  readonly json?: object | undefined;
}

/**
 * Sends requests to Vault. Every field of a result is optional, because something other than Vault may have answered.
 */
export class VaultClient {
  readonly #address: VaultAddress;
  readonly #transport: Transport;
  readonly #callTimeoutMs: number;
  #package: Promise<NodeVault.client> | undefined;

  constructor(address: VaultAddress, callTimeoutMs = CALL_TIMEOUT_MS) {
    this.#callTimeoutMs = callTimeoutMs;
    this.#address = address;
    this.#transport = new Transport(address.tls);
  }

  /** Sends a request with the token and the namespace that this client was created with. */
  call<T>(method: Call["method"], path: string, json?: object): Promise<Result<Partial<T>>> {
    return this.send<T>({ ...this.#address, method, path, json }, this.#callTimeoutMs);
  }

  async send<T>(call: Call, timeoutMs: number): Promise<Result<Partial<T>>> {
    const client = await (this.#package ??= this.#load());
    const { method, json } = call;
    try {
      const options = { method, path: targetOf(call), headers: headersOf(call), json, timeout: timeoutMs };
      return ok(((await client.request(options)) || {}) as Partial<T>);
    } catch (error) {
      return this.#explain(error as Partial<NodeVault.ApiResponseError>, `${method} ${call.path}`);
    }
  }

  close(): void {
    this.#transport.close();
  }

  async #load(): Promise<NodeVault.client> {
    const { default: connect } = await import("node-vault");
    // Hide the path from node-vault, which would ignore the errors of any path that contains "sys/health".
    const send = async (exchange: Exchange) => ({
      ...(await this.#transport.exchange(exchange)),
      request: { path: "" },
    });
    // `debug` is replaced because node-vault would print request bodies, which contain keys, whenever DEBUG is set.
    const options = {
      endpoint: this.#address.url,
      debug: () => undefined,
      "request-promise": { defaults: () => send },
    };
    // Clear the settings that node-vault reads from the agent's environment. It would add them to the requests of
    // tasks.
    return Object.assign(connect(options), { token: "", namespace: "", pathPrefix: "" });
  }

  /**
   * Converts an error to a failure. The error is not attached as the cause, because it contains the request's token.
   */
  #explain({ response, message = "" }: Partial<NodeVault.ApiResponseError>, request: string): Result<never> {
    const [vault, reason] = [`Vault at ${this.#address.url}`, plainReason(message)];
    const status = response?.statusCode;
    if (status === undefined || status > 500 || TEMPORARY_STATUSES.has(status))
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

function plainReason(message: string): string {
  if (/EPROTO.*wrong version number/.test(message.slice(0, REASON_LENGTH_MAX)))
    return "this port does not use TLS; begin the address with http://";
  return message.trim().replace(/\s+/g, " ").replace("1 error occurred: * ", "").slice(0, REASON_LENGTH_MAX);
}

function targetOf({ path, query }: Call): string {
  const escaped = path.split("/").map(encodeURIComponent).join("/");
  return query ? `/${escaped}?${new URLSearchParams(query).toString()}` : `/${escaped}`;
}

function headersOf({ token, namespace }: Call): Record<string, string> {
  const revealed = token.reveal("authenticate");
  return {
    "Content-Type": "application/json",
    "X-Vault-Request": "true",
    ...(revealed && { "X-Vault-Token": revealed }),
    ...(namespace && { "X-Vault-Namespace": namespace }),
  };
}
