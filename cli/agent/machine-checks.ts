import { networkInterfaces } from "node:os";
import { err, ok, type Result } from "#core/base";
import { checkHostPath } from "#client/volume";
import type { AgentOptions } from "./options.ts";
import { readTlsFiles } from "./tls-files.ts";

/** Checks the certificates, host volumes and network interface that a configuration names, without changing anything. */
export function checkOnThisMachine(options: AgentOptions, nowMs: number): Result<unknown> {
  const { tls, client } = options.settings;
  const files = tls?.http || tls?.rpc ? readTlsFiles(options, nowMs) : ok(undefined);
  if (!files.ok || !options.clientEnabled) return files;
  for (const [name, { path = "" }] of Object.entries(client?.host_volume ?? {})) {
    const checked = checkHostPath(name, path);
    if (!checked.ok) return checked;
  }
  const [wanted, known] = [client?.network_interface ?? "", Object.keys(networkInterfaces())];
  if (wanted === "" || known.includes(wanted)) return ok(undefined);
  return err("invalid", `no network interface "${wanted}"; this machine has ${known.join(", ")}`, {
    field: "client.network_interface",
  });
}
