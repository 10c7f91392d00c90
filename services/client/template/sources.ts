import { product } from "#core/base";
import {
  type Answer,
  type Dependency,
  type RegistrationData,
  serviceAnswer,
  serviceNamesAnswer,
  variableAnswer,
  variableListAnswer,
} from "#core/template";
import type { TaskSecrets } from "#client/vault";
import type { TaskShare } from "./budget.ts";
import { watchConsul, type WatchConsul } from "./consul-source.ts";
import type { SharedQueries } from "./queries.ts";
import { type DependencySources, type OnAnswer, originOf, refusedWatch, type SourceWatch } from "./task-watches.ts";
import { type VaultDependency, watchVault } from "./vault-source.ts";
import { type Reader, type ReadingTask, watchVariable, watchVariables } from "./variables.ts";

type NamespaceRows = readonly { readonly Services: readonly RegistrationData[] }[];

/** A task, with its own access to Consul and Vault. */
export interface TaskAccess extends ReadingTask {
  readonly allocation: ReadingTask["allocation"] & { readonly id: string };
  readonly consul: WatchConsul;
  readonly vault: TaskSecrets | undefined;
  readonly hasVaultBlock?: boolean;
}

export interface RegionOfNode {
  readonly region: string;
  /** Whether the servers have lost the record of an allocation that still runs. */
  readonly isForgotten?: (allocId: string) => boolean;
}

const NO_VAULT = "the task has no token for Vault; add a vault block to it";
const NO_CLUSTER = "the task has no token for Vault; enable its cluster in a vault block of this node's configuration";

/** Provides the values of Consul, Vault and the servers to the templates of a task. */
export function liveSources(
  queries: SharedQueries,
  task: TaskAccess,
  { region, isForgotten }: RegionOfNode,
  share: TaskShare,
): DependencySources {
  return {
    watch(dependency, onAnswer, onExpiry) {
      const origin = originOf(dependency);
      if (origin === "consul") return watchConsul({ watch: task.consul, share }, dependency, onAnswer);
      if (origin === "vault")
        return task.vault
          ? watchVault(task.vault, dependency as VaultDependency, onAnswer, onExpiry)
          : refusedWatch(task.hasVaultBlock ? NO_CLUSTER : NO_VAULT, onAnswer);
      const message = refusalOf(dependency, task.allocation.namespace, region);
      if (message !== undefined) return refusedWatch(message, onAnswer);
      // Servers that have lost an allocation have also lost its services and variables. Their answers would restart it.
      const unlessForgotten: OnAnswer = (...answer) => {
        if (!isForgotten?.(task.allocation.id)) onAnswer(...answer);
      };
      const denied = (reason: string): void => unlessForgotten({ kind: "error", message: reason });
      return follow({ queries, task, denied }, dependency, unlessForgotten);
    },
  };
}

function follow(reader: Reader, dependency: Dependency, onAnswer: OnAnswer): SourceWatch {
  if (dependency.kind === "variable")
    return watchVariable(reader, dependency.path, (variable) =>
      onAnswer(variableAnswer(variable), { version: variable && `index ${variable.modifyIndex}` }),
    );
  if (dependency.kind === "variableList")
    return watchVariables(reader, dependency.prefix, (listed) => onAnswer(variableListAnswer(listed)));
  const list = dependency.kind === "nomadService" ? `service/${encodeURIComponent(dependency.service)}` : "services";
  const { namespace } = reader.task.allocation;
  return reader.queries.watch(
    namespace,
    `/v1/${list}?namespace=${encodeURIComponent(namespace)}`,
    (rows, responseLength) => onAnswer(answerOf(dependency, rows ?? []), { responseLength }),
  );
}

function answerOf(dependency: Dependency, rows: unknown): Answer {
  if (dependency.kind !== "nomadService")
    return serviceNamesAnswer((rows as NamespaceRows).flatMap((row) => row.Services));
  return (
    serviceAnswer(rows as RegistrationData[], dependency) ?? {
      kind: "error",
      message: "the key for choosing instances is empty",
    }
  );
}

function refusalOf(dependency: Dependency, namespace: string, region: string): string | undefined {
  if ("region" in dependency && !["", region].includes(dependency.region))
    return `${product.displayName} ${product.version} cannot read from other regions in templates yet`;
  if (!("namespace" in dependency) || dependency.namespace === namespace) return undefined;
  // Listing all namespaces is allowed, because the result contains only what the task may read.
  if (dependency.kind === "variableList" && dependency.namespace === "*") return undefined;
  return `a task can read only the variables of its own namespace; copy the variable to ${JSON.stringify(namespace)}`;
}
