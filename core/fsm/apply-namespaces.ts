import { err, ok, type Result } from "#core/base";
import type { Namespace } from "#core/model";
import { rowKey, type Store } from "#core/store";
import type { NamespaceDelete } from "./namespace-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

const NAME = /^[a-zA-Z0-9-]{1,128}$/;
const DESCRIPTION_MAX = 256;

/** Returns a failure if a namespace cannot be stored as it is. */
export function checkNamespace(store: Store, namespace: Namespace): Result<void> {
  const { name, description, quota, nodePoolConfiguration, vaultConfiguration, consulConfiguration } = namespace;
  const problems = [
    ...(NAME.test(name) ? [] : [`invalid name ${JSON.stringify(name)}. Must match regex ${NAME.source}`]),
    ...(description.length > DESCRIPTION_MAX ? [`description longer than ${DESCRIPTION_MAX}`] : []),
    ...choiceProblems(nodePoolConfiguration).map((problem) => `invalid node pool configuration: ${problem}`),
    ...clusterProblems(vaultConfiguration).map((problem) => `invalid vault configuration: ${problem}`),
    ...clusterProblems(consulConfiguration).map((problem) => `invalid consul configuration: ${problem}`),
  ];
  if (problems.length > 0) return err("invalid", `Invalid namespace ${JSON.stringify(name)}: ${listed(problems)}`);
  if (quota === "" || store.quotas.named(quota)) return ok(undefined);
  return err("invalid", `namespace ${JSON.stringify(name)} using non-existent quota ${JSON.stringify(quota)}`, {
    hint: "create the quota first with `drover quota apply`",
  });
}

function choiceProblems(choice: Namespace["nodePoolConfiguration"]): string[] {
  if (choice?.allowed && choice.denied?.length) return ["allowed and denied cannot be used together"];
  const fallback = choice?.default || "default";
  return choice?.denied?.includes(fallback) ? [`the default ${JSON.stringify(fallback)} cannot be denied`] : [];
}

/**
 * Checks which Vault or Consul clusters a namespace allows. Its default cluster must be the one named "default". Any
 * other default would have no effect, because the command line writes "default" into a job that names no cluster.
 */
function clusterProblems(choice: Namespace["vaultConfiguration"]): string[] {
  return (choice?.default || "default") === "default"
    ? choiceProblems(choice)
    : ['only the cluster "default" can be the default; name other clusters in the job'];
}

export function applyNamespacePut({ store, index }: Applying, namespace: Namespace): Result<Outcome> {
  const checked = checkNamespace(store, namespace);
  if (!checked.ok) return checked;
  const createIndex = store.namespaces.get(namespace.name)?.createIndex ?? index;
  store.putNamespace({ ...namespace, createIndex, modifyIndex: index });
  return ok({});
}

/** Deletes a namespace unless jobs, volumes, variables or configuration entries still use it. */
export function applyNamespaceDelete({ store }: Applying, { name, region }: NamespaceDelete): Result<Outcome> {
  if (name === "default") return err("invalid", "can not delete default namespace");
  if (!store.namespaces.get(name)) return err("invalid", "namespace not found");
  const problems = usesOf(store, name).map(
    (what) => `namespace ${JSON.stringify(name)} has non-terminal ${what} in regions: [${region}]`,
  );
  if (problems.length > 0) {
    const hint = `stop its jobs first; \`drover job status -namespace ${name}\` lists them`;
    return err("invalid", listed(problems), { hint });
  }
  const [volume] = store.volumes.rows.values(rowKey(name, ""));
  if (volume || store.csi.hasVolumesIn(name)) {
    const hint = `delete its volumes first; \`drover volume status -namespace ${name}\` lists them`;
    return err("invalid", listed([`namespace ${JSON.stringify(name)} has volumes in regions: [${region}]`]), { hint });
  }
  const [variable] = store.variables.rows.values(rowKey(name, ""));
  if (variable) {
    const hint = `purge its variables first; \`drover var list -namespace ${name}\` lists them`;
    return err("invalid", listed([`namespace ${JSON.stringify(name)} has variables in regions: [${region}]`]), {
      hint,
    });
  }
  if (store.mesh.usageOf(name).count > 0) {
    const hint = `delete its entries first; \`drover config list -namespace ${name}\` lists them`;
    return err(
      "invalid",
      listed([`namespace ${JSON.stringify(name)} has configuration entries in regions: [${region}]`]),
      { hint },
    );
  }
  store.deleteNamespace(name);
  return ok({});
}

/** Says what still uses a namespace, or returns undefined if nothing does. */
export function namespaceUse(store: Store, name: string): string | undefined {
  const [work] = usesOf(store, name);
  if (work !== undefined) return `non-terminal ${work}`;
  if (store.mesh.usageOf(name).count > 0) return "configuration entries";
  if (store.csi.hasVolumesIn(name)) return "volumes";
  return (["volumes", "variables"] as const).find((table) => !store[table].rows.values(rowKey(name, "")).next().done);
}

function usesOf(store: Store, namespace: string): string[] {
  const jobs = [...store.jobs.values(rowKey(namespace, ""))];
  const isLive = jobs.some(({ id }) => (store.allocations.countsOf(namespace, id)?.liveAllocations ?? 0) > 0);
  return [...(jobs.some(({ status }) => status !== "dead") ? ["jobs"] : []), ...(isLive ? ["allocations"] : [])];
}

function listed(problems: readonly string[]): string {
  const count = `${problems.length} error${problems.length === 1 ? "" : "s"} occurred:`;
  return `${count}\n\t* ${problems.join("\n\t* ")}\n\n`;
}
