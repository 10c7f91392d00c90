import { err, ok, type Result } from "#core/base";
import { type GatewayEntry, gatewayEntries } from "#core/connect";
import type { Command } from "#core/fsm";
import { isServiceName, type Job } from "#core/model";
import type { AgentConsul } from "#client/consul";

/** The maximum number of ingress and terminating gateways in one job. Each takes a request to Consul. */
const ENTRIES_MAX = 32;

/**
 * Writes the configuration entries of a job's gateways to the native mesh or to Consul. Requests to Consul use the
 * token of this server. The entries are never deleted, because other jobs and regions may share them.
 */
export async function writeGatewayEntries(
  job: Job,
  consul: AgentConsul,
  propose: (command: Command) => Promise<Result<unknown>>,
): Promise<Result<void>> {
  const entries = gatewayEntries(job);
  if (entries.length > ENTRIES_MAX) return err("invalid", `a job can have at most ${ENTRIES_MAX} gateways`);
  for (const { entry } of entries.filter(({ isNative }) => isNative)) {
    const payload = { namespace: job.namespace, json: JSON.stringify(entry), checkIndex: null };
    const written = await propose({ name: "meshEntryPut", payload });
    if (written.ok) continue;
    const { code, message, hint } = written.failure;
    return err(code, `cannot write the entry ${entry.Kind}/${entry.Name}: ${message}`, { hint });
  }
  for (const each of entries.filter(({ isNative }) => !isNative)) {
    const written = await write(each, consul);
    if (written.ok) continue;
    const { message, hint = "the server needs a consul block, and its token needs operator:write" } = written.failure;
    return err("invalid", `cannot write the entry ${each.entry.Kind}/${each.entry.Name} to Consul: ${message}`, {
      hint,
    });
  }
  return ok(undefined);
}

async function write({ cluster: name, namespace, entry }: GatewayEntry, consul: AgentConsul): Promise<Result<unknown>> {
  if (!isServiceName(entry.Name))
    return err("invalid", "the name is not a service name", { hint: "a gateway's name cannot refer to the node" });
  const cluster = consul.cluster(name);
  if (!cluster.ok) return cluster;
  if (cluster.value.api) return cluster.value.api.writeEntry(entry, { namespace });
  // A server without a consul block keeps no connection, but Consul may still listen at the default address. Connect
  // just for this write.
  const api = await cluster.value.settings.connect();
  return api.ok ? api.value.writeEntry(entry, { namespace }).finally(() => api.value.close()) : api;
}
