import { ok } from "#core/base";
import { type Job, JobListStub, type Node, NodeListStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJsonList } from "#core/wire";
import type { HttpPorts } from "../ports.ts";
import { answer } from "../read.ts";
import { text } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { jobStub, nodeStub } from "../stubs.ts";
import type { Handler, Handlers } from "./handler.ts";

const check: Handler = (request, ports) => {
  const name = request.params["check"];
  if (name !== "vault-workload-identity") return text(`Path /v1/operator/upgrade-check/${name} not found`, 404);
  const find = (store: Store) => {
    const index = store.tableIndex("jobs", "nodes");
    return ok({ index, json: vaultReport(index, request, ports) });
  };
  return answer({ watch: [watchKey.table("jobs"), watchKey.table("nodes")], find }, request, ports);
};

/**
 * Lists the jobs and nodes that cannot log in to Vault with workload identities. `VaultTokens` is always null, because
 * Drover's servers never hold Vault tokens for tasks.
 */
function vaultReport(index: number, { caller }: ApiRequest, { state }: HttpPorts): string {
  const [store, { knownLeader, lastContactMs }] = [state.store(), state.contact()];
  const jobs = [...store.jobs.values()]
    .filter((job) => lacksVaultIdentity(job) && caller.permissions.inNamespace(job.namespace, "list-jobs"))
    .map((job) => jobStub(job, store.summary(job.namespace, job.id), false));
  const nodes = [...store.nodes.values()]
    .filter(isOutdated)
    .map((node) => nodeStub(node, { resources: false, os: false }));
  const lists = `"JobsWithoutVaultIdentity":${encodeJsonList(JobListStub, jobs)},"OutdatedNodes":${encodeJsonList(NodeListStub, nodes)}`;
  const meta = { Index: index, KnownLeader: knownLeader, LastContact: lastContactMs * 1_000_000, NextToken: "" };
  return `{${lists},"VaultTokens":null,${JSON.stringify(meta).slice(1)}`;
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

export const upgradeCheckHandlers = { "operator.upgradeCheck": check } satisfies Partial<Handlers>;
