import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";

/** Refuses every `tls` block that the agent could honour only in part. */
export function refuseTlsSettings({ tls = {} }: AgentSettings, isServer: boolean): Result<never> | undefined {
  if (tls.verify_https_client && !tls.http)
    return refused("verify_https_client", "has no effect without tls.http", "set tls.http = true");
  if (tls.verify_https_client && !tls.rpc && isServer)
    return refused("verify_https_client", "could be bypassed through the RPC port", "set tls.rpc = true");
  if (tls.verify_server_hostname && !tls.rpc)
    return refused("verify_server_hostname", "has no effect without tls.rpc", "set tls.rpc = true");
  if (!tls.http && !tls.rpc) return undefined;
  const missing = (["ca_file", "cert_file", "key_file"] as const).find((name) => !tls[name]);
  if (missing)
    return refused(missing, "is missing", "`drover tls ca create` and `drover tls cert create` create the files");
  if (tls.rpc && tls.verify_server_hostname === false)
    return refused("verify_server_hostname", "cannot be turned off, because roles are always checked", "remove it");
  if (tls.rpc_upgrade_mode)
    return refused("rpc_upgrade_mode", "is not supported", "remove it, and restart all agents with TLS");
  if (tls.tls_cipher_suites)
    return refused("tls_cipher_suites", "is not supported", 'remove it, or set tls_min_version = "tls13" instead');
  if (!["tls12", "tls13"].includes(tls.tls_min_version || "tls12"))
    return refused("tls_min_version", "is not a supported version", 'set it to "tls12" or "tls13"');
  return undefined;
}

function refused(name: string, reason: string, hint: string): Result<never> {
  return err("invalid", `tls.${name} ${reason}`, { field: `tls.${name}`, hint });
}
