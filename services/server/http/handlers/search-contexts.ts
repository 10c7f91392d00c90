/** Says what a search can find in each context, and who may find it. */
import type { NamespaceCapability, Permissions } from "#core/acl";
import { allocationName, type Job } from "#core/model";
import { rowKey, type RowTable, type Store, type TableName } from "#core/store";
import { namespacesIn } from "#server/jobs";
import { ALL_NAMESPACES } from "../request.ts";

/** A string that a fuzzy search examines. `scope` holds the ids that locate it, such as the namespace and the job. */
interface Term {
  readonly text: string;
  readonly scope?: readonly string[];
  /** The list under which the response reports a match, such as `tasks`. The default is the name of the context. */
  readonly list?: string;
}

export interface Candidate {
  readonly id: string;
  readonly namespace?: string;
  readonly terms?: (permissions: Permissions) => Iterable<Term>;
}

export interface SearchContext {
  readonly table?: TableName;
  readonly hasUuids?: boolean;
  /** Whether the objects have names. If not, even a fuzzy search finds them by the prefix of their id. */
  readonly hasNames?: boolean;
  /** Whether the caller may search the namespace at all. The namespace may be `*`. */
  readonly isOpen: (permissions: Permissions, namespace: string) => boolean;
  readonly isVisible?: (permissions: Permissions, candidate: Candidate) => boolean;
  /**
   * Returns the objects with the prefix in the namespace, and possibly others. It must tolerate changes of the store
   * during the iteration.
   */
  readonly candidates: (store: Store, prefix: string, namespace: string) => Iterable<Candidate>;
}

function needs(...anyOf: NamespaceCapability[]): SearchContext["isOpen"] {
  return (permissions, namespace) =>
    anyOf.some((capability) =>
      namespace === ALL_NAMESPACES
        ? permissions.inAnyNamespace(capability)
        : permissions.inNamespace(namespace, capability),
    );
}

function* mapped<T>(rows: Iterable<T>, candidateOf: (row: T) => Candidate): Generator<Candidate> {
  for (const row of rows) yield candidateOf(row);
}

function rowsIn<T>(table: Pick<RowTable<T>, "clone">, prefix: string, namespace: string): Iterable<T> {
  return table.clone().values(namespace === ALL_NAMESPACES ? "" : rowKey(namespace, prefix));
}

const named = ({ name }: { readonly name: string }): Candidate => ({ id: name, terms: () => [{ text: name }] });

/** A search may visit a million allocations and find few, so the id is spelled out only when it is needed. */
class AllocationCandidate implements Candidate {
  readonly namespace: string;
  readonly #allocations: Store["allocations"];
  readonly #slot: number;

  constructor(allocations: Store["allocations"], slot: number) {
    this.namespace = allocations.jobAt(slot).namespace;
    this.#allocations = allocations;
    this.#slot = slot;
  }

  get id(): string {
    return this.#allocations.idAt(this.#slot);
  }

  get scope(): readonly string[] {
    return [this.namespace, this.id];
  }

  get text(): string {
    const { job, group } = this.#allocations.versionAt(this.#slot);
    return allocationName(job.id, group.name, this.#allocations.columns.nameIndex.get(this.#slot));
  }

  terms(): readonly Term[] {
    return [this];
  }
}

function* allocationsOf({ allocations }: Store, prefix: string): Generator<Candidate> {
  for (const slot of allocations.ids.withPrefix(prefix, {}))
    if (allocations.isUsedAt(slot)) yield new AllocationCandidate(allocations, slot);
}

const searchedSettings = Object.entries({ image: "images", command: "commands", class: "classes" });

function* termsOf({ namespace, id, name, taskGroups }: Job, permissions: Permissions): Generator<Term> {
  yield { text: name, scope: [namespace, id] };
  if (!permissions.inNamespace(namespace, "read-job")) return;
  for (const group of taskGroups ?? []) {
    const inGroup = [namespace, id, group.name];
    yield { list: "groups", text: group.name, scope: [namespace, id] };
    for (const service of group.services ?? []) yield { list: "services", text: service.name, scope: inGroup };
    for (const task of group.tasks ?? []) {
      const scope = [...inGroup, task.name];
      yield { list: "tasks", text: task.name, scope: inGroup };
      for (const service of task.services ?? []) yield { list: "services", text: service.name, scope };
      yield* searchedSettings.flatMap(([key, list]) => {
        const text = task.config?.[key];
        return typeof text === "string" ? { list, text, scope } : [];
      });
    }
  }
}

export const searchContexts: ReadonlyMap<string, SearchContext> = new Map(
  Object.entries<SearchContext>({
    allocs: { table: "allocs", hasUuids: true, hasNames: true, isOpen: needs("read-job"), candidates: allocationsOf },
    jobs: {
      table: "jobs",
      hasNames: true,
      isOpen: needs("list-jobs", "read-job"),
      candidates: ({ jobs }, ...where) =>
        mapped(rowsIn(jobs, ...where), (job) => ({
          id: job.id,
          namespace: job.namespace,
          terms: (permissions) => termsOf(job, permissions),
        })),
    },
    nodes: {
      table: "nodes",
      hasUuids: true,
      hasNames: true,
      isOpen: (permissions) => permissions.inRegion("node:read"),
      candidates: ({ nodes }, prefix) =>
        mapped(nodes.values(prefix), ({ id, name }) => ({ id, terms: () => [{ text: name, scope: [id] }] })),
    },
    node_pools: {
      table: "node_pools",
      hasNames: true,
      isOpen: () => true,
      isVisible: (permissions, { id }) => permissions.onNodePool(id, "read"),
      candidates: ({ nodePools }, prefix) => mapped(nodePools.clone().values(prefix), named),
    },
    evals: {
      table: "evals",
      hasUuids: true,
      isOpen: needs("read-job"),
      candidates: ({ evaluations }, prefix) => evaluations.clone().values(prefix),
    },
    deployment: {
      table: "deployments",
      hasUuids: true,
      isOpen: needs("read-job"),
      candidates: ({ deployments }, prefix) => deployments.clone().values(prefix),
    },
    plugins: {
      table: "csi_plugins",
      hasNames: true,
      isOpen: (permissions) => permissions.inRegion("plugin:list"),
      candidates: ({ csi }, prefix) => mapped(csi.plugins.rows.clone().values(prefix), ({ id }) => named({ name: id })),
    },
    volumes: {
      table: "csi_volumes",
      isOpen: needs("csi-list-volume", "csi-read-volume"),
      candidates: ({ csi }, ...where) => rowsIn(csi.volumes, ...where),
    },
    scaling_policy: {
      table: "jobs",
      isOpen: needs("list-scaling-policies", "read-job"),
      candidates: ({ scalingPolicies }, prefix) => scalingPolicies.clone().values(prefix),
    },
    vars: {
      table: "variables",
      hasNames: true,
      isOpen: (permissions, namespace) => permissions.listsVariablesIn(namespace),
      isVisible: (permissions, { namespace = "", id }) => permissions.onVariable(namespace, id, "list"),
      candidates: ({ variables }, ...where) =>
        mapped(rowsIn(variables.rows, ...where), ({ namespace, path }) => ({
          id: path,
          namespace,
          terms: () => [{ text: path, scope: [namespace, path] }],
        })),
    },
    namespaces: {
      table: "namespaces",
      hasNames: true,
      isOpen: () => true,
      isVisible: (permissions, { id }) => permissions.seesNamespace(id),
      candidates: (store, prefix) => namespacesIn(store, prefix).map(named),
    },
    host_volumes: {
      table: "host_volumes",
      isOpen: needs("host-volume-read"),
      candidates: ({ volumes }, ...where) => rowsIn(volumes.rows, ...where),
    },
  }),
);
