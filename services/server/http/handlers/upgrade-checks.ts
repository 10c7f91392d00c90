import { ok, type Result } from "#core/base";
import { type Job, JobListStub, type Node, NodeListStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { encodeList } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { answer } from "../read.ts";
import { json, text } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { jobStub, nodeStub } from "../stubs.ts";
import type { Handler, Handlers } from "./handler.ts";

const check: Handler = (request, ports) => {
  const name = request.params["check"];
  if (name !== "vault-workload-identity") return text(`Path /v1/operator/upgrade-check/${name} not found`, 404);
  const find = (store: Store) => {
    const index = store.tableIndex("jobs", "nodes");
    return ok({ index, json: () => vaultReport(index, request, ports) });
  };
  return answer({ watch: [watchKey.table("jobs"), watchKey.table("nodes")], find }, request, ports);
};

/**
 * Lists the jobs and nodes that cannot log in to Vault with workload identities. `VaultTokens` is always null, because
 * Drover's servers never hold Vault tokens for tasks.
 */
async function vaultReport(index: number, request: ApiRequest, ports: HttpPorts): Promise<Result<string>> {
  const { caller, memory, cancellation } = request;
  const [store, { knownLeader, lastContactMs }] = [ports.state.store(), ports.state.contact()];
  const options = { yieldQueue: ports.yieldQueue, memory, cancellation };
  const jobs = await encodeList(store.jobs.clone().values(), {
    ...options,
    isShown: (job) => ok(lacksVaultIdentity(job) && caller.permissions.inNamespace(job.namespace, "list-jobs")),
    encode: (job) => encodeJson(JobListStub, jobStub(job, store.summary(job.namespace, job.id), false)),
  });
  if (!jobs.ok) return jobs;
  const nodes = await encodeList(store.nodes.values(), {
    ...options,
    isShown: (node) => ok(isOutdated(node)),
    encode: (node) => encodeJson(NodeListStub, nodeStub(node, { resources: false, os: false })),
  });
  if (!nodes.ok) return nodes;
  const lists = `"JobsWithoutVaultIdentity":[${jobs.value.items.join()}],"OutdatedNodes":[${nodes.value.items.join()}]`;
  const meta = { Index: index, KnownLeader: knownLeader, LastContact: lastContactMs * 1_000_000, NextToken: "" };
  return ok(`{${lists},"VaultTokens":null,${JSON.stringify(meta).slice(1)}`);
}

function lacksVaultIdentity({ taskGroups }: Job): boolean {
  return (taskGroups ?? [])
    .flatMap(({ tasks }) => tasks ?? [])
    .some(({ vault, identities }) => vault && !identities?.some(({ name }) => name === `vault_${vault.cluster}`));
}

/** Whether a node is older than version 1.7 of the API, which introduced identities for Vault. */
function isOutdated({ attributes }: Node): boolean {
  return /^(?:0|1\.[0-6])\./.test(attributes?.["nomad.version"] ?? "");
}

const entryTypes: Handler = (_, { state }) => json(JSON.stringify({ NewestEntryType: state.store().newestEntryType }));

export const upgradeCheckHandlers = {
  "operator.upgradeCheck": check,
  "operator.entryTypes": entryTypes,
} satisfies Partial<Handlers>;
