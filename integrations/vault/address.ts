import { readdirSync, readFileSync } from "node:fs";
import type { AgentOptions } from "node:https";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { err, failureOf, ok, type Result, Secret } from "#core/base";

export interface VaultAddress {
  readonly url: string;
  readonly namespace: string;
  readonly token: Secret;
  readonly tls: AgentOptions;
}

/** The settings for the connection to Vault, named as in the agent's configuration. */
interface VaultSettings {
  readonly address?: string;
  readonly namespace?: string;
  readonly token?: string;
  readonly tls_ca_cert?: string;
  readonly ca_path?: string;
  readonly tls_client_cert?: string;
  readonly tls_client_key?: string;
  readonly tls_server_name?: string;
  readonly tls_skip_verify?: boolean;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Determines the address of Vault. Missing settings come from the environment variables that all Vault tools read. */
export function vaultAddressFrom(settings: VaultSettings, env: Environment): Result<VaultAddress> {
  const url = settings.address || env["VAULT_ADDR"] || "https://127.0.0.1:8200";
  if (!URL.canParse(url) || !/^https?:\/\/[^@?#]+$/.test(url))
    return err("invalid", 'the address of Vault must be a URL such as "https://vault.example.com:8200"');
  const namespace = settings.namespace || env["VAULT_NAMESPACE"] || "";
  const token = new Secret(settings.token || env["VAULT_TOKEN"] || "");
  try {
    return ok({ url, namespace, token, tls: tlsFrom(settings, env) });
  } catch (error) {
    return err("io", `cannot load the certificates for Vault: ${failureOf(error).message}`, {
      hint: "name readable files in PEM format",
    });
  }
}

function tlsFrom(settings: VaultSettings, env: Environment): AgentOptions {
  const read = (path: string | undefined) => (path ? readFileSync(path) : undefined);
  const servername = settings.tls_server_name || env["VAULT_TLS_SERVER_NAME"];
  return {
    secureContext: createSecureContext({
      ca: read(settings.tls_ca_cert || env["VAULT_CACERT"]) ?? readFolder(settings.ca_path || env["VAULT_CAPATH"]),
      cert: read(settings.tls_client_cert || env["VAULT_CLIENT_CERT"]),
      key: read(settings.tls_client_key || env["VAULT_CLIENT_KEY"]),
    }),
    rejectUnauthorized: !(settings.tls_skip_verify ?? /^(?:1|t|true)$/i.test(env["VAULT_SKIP_VERIFY"] ?? "")),
    ...(servername && { servername }),
  };
}

function readFolder(folder: string | undefined): Buffer[] | undefined {
  if (!folder) return undefined;
  const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => !entry.isDirectory());
  return files.map(({ name }) => readFileSync(join(folder, name)));
}
