import { err, ok, type Result } from "#core/base";
import { type GatewayEntry, gatewayEntries } from "#core/connect";
import type { Command } from "#core/fsm";
import { isServiceName, type Job } from "#core/model";
import type { AgentConsul, ConsulApi } from "#client/consul";

/** The maximum number of ingress and terminating gateways in one job. Each takes a few requests to Consul. */
const ENTRIES_MAX = 32;
/** A write is repeated after a conflict, because several regions may register the same job at the same time. */
const WRITES_MAX = 4;
/** The key in the `Meta` of an entry in Consul that names the namespace whose jobs may replace the entry. */
const OWNER = "drover-namespace";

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
  const ofConsul = entries.filter(({ isNative }) => !isNative);
  // All owners are checked first, so that a job with the gateway of another namespace changes nothing.
  const owned = await forEachInConsul(ofConsul, consul, (api, each) => readOwned(api, each, job.namespace));
  if (!owned.ok) return owned;
  for (const { entry } of entries.filter(({ isNative }) => isNative)) {
    const payload = { namespace: job.namespace, json: JSON.stringify(entry), checkIndex: null };
    const written = await propose({ name: "meshEntryPut", payload });
    if (written.ok) continue;
    const { code, message, hint } = written.failure;
    return err(code, `cannot write the entry ${entry.Kind}/${entry.Name}: ${message}`, { hint });
  }
  return forEachInConsul(ofConsul, consul, (api, each) => write(api, each, job.namespace));
}

type Step = (api: ConsulApi, gateway: GatewayEntry) => Promise<Result<unknown>>;

async function forEachInConsul(all: readonly GatewayEntry[], consul: AgentConsul, step: Step): Promise<Result<void>> {
  for (const each of all) {
    const done = await inConsul(each, consul, step);
    if (done.ok) continue;
    const { message, hint = "the server needs a consul block, and its token needs operator:write" } = done.failure;
    return err("invalid", `cannot write the entry ${each.entry.Kind}/${each.entry.Name} to Consul: ${message}`, {
      hint,
    });
  }
  return ok(undefined);
}

async function inConsul(gateway: GatewayEntry, consul: AgentConsul, step: Step): Promise<Result<unknown>> {
  if (!isServiceName(gateway.entry.Name))
    return err("invalid", "the name is not a service name", { hint: "a gateway's name cannot refer to the node" });
  const cluster = consul.cluster(gateway.cluster);
  if (!cluster.ok) return cluster;
  if (cluster.value.api) return step(cluster.value.api, gateway);
  // A server without a consul block keeps no connection, but Consul may still listen at the default address. Connect
  // just for this step.
  const api = await cluster.value.settings.connect();
  return api.ok ? step(api.value, gateway).finally(() => api.value.close()) : api;
}

/** Reads the entry that a gateway would replace. Fails if it belongs to a namespace other than `owner`. */
async function readOwned(api: ConsulApi, { entry, namespace }: GatewayEntry, owner: string) {
  const known = await api.readEntry(entry.Kind, entry.Name, { namespace });
  if (!known.ok || !known.value || (known.value.Meta?.[OWNER] ?? "default") === owner) return known;
  return err("denied", `it exists already, and does not belong to the namespace ${JSON.stringify(owner)}`, {
    hint: `give the gateway another name, or ask an operator of Consul to set ${OWNER} in the Meta of the entry`,
  });
}

async function write(api: ConsulApi, gateway: GatewayEntry, owner: string, attempt = 1): Promise<Result<unknown>> {
  const known = await readOwned(api, gateway, owner);
  if (!known.ok) return known;
  const entry = { ...gateway.entry, Meta: { ...known.value?.Meta, [OWNER]: owner } };
  const written = await api.writeEntry(entry, known.value?.ModifyIndex ?? 0, { namespace: gateway.namespace });
  const isRepeated = !written.ok && written.failure.code === "conflict" && attempt < WRITES_MAX;
  return isRepeated ? write(api, gateway, owner, attempt + 1) : written;
}
