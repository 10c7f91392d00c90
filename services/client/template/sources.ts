import { product } from "#core/base";
import {
  type Answer,
  type Dependency,
  encodeAnswer,
  type RegistrationData,
  serviceAnswer,
  serviceNamesAnswer,
  variableAnswer,
  variableListAnswer,
} from "#core/template";
import { hashOf } from "./history.ts";
import type { SharedQueries } from "./queries.ts";
import type { DependencySources } from "./task-templates.ts";
import { type Reader, type ReadingTask, watchVariable, watchVariables } from "./variables.ts";

type NamespaceRows = readonly { readonly Services: readonly RegistrationData[] }[];

/** Provides the services and variables of a task's namespace to its templates. */
export function liveSources(queries: SharedQueries, task: ReadingTask, region: string): DependencySources {
  return {
    watch(dependency, onAnswer) {
      const message = refusalOf(dependency, task.allocation.namespace, region);
      if (message !== undefined) {
        queueMicrotask(() => onAnswer({ kind: "error", message }));
        return { stop: () => undefined };
      }
      let known = "";
      const denied = (reason: string): void => onAnswer({ kind: "error", message: reason });
      return follow({ queries, task, denied }, dependency, (answer) => {
        const hash = hashOf(encodeAnswer(answer));
        if (hash !== known) onAnswer(answer);
        known = hash;
      });
    },
  };
}

function follow(reader: Reader, dependency: Dependency, onAnswer: (answer: Answer) => void): { stop(): void } {
  if (dependency.kind === "variable")
    return watchVariable(reader, dependency.path, (variable) => onAnswer(variableAnswer(variable)));
  if (dependency.kind === "variableList")
    return watchVariables(reader, dependency.prefix, (listed) => onAnswer(variableListAnswer(listed)));
  const list = dependency.kind === "nomadService" ? `service/${encodeURIComponent(dependency.service)}` : "services";
  return reader.queries.watch(`/v1/${list}?namespace=${encodeURIComponent(reader.task.allocation.namespace)}`, (rows) =>
    onAnswer(answerOf(dependency, rows ?? [])),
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

/** A task would wait forever for a value that cannot arrive, so it fails with the reason instead. */
function refusalOf(dependency: Dependency, namespace: string, region: string): string | undefined {
  const cannotRead = (what: string): string =>
    `${product.displayName} ${product.version} cannot read ${what} in templates yet`;
  if (dependency.kind === "nomadService" || dependency.kind === "nomadServices")
    return ["", region].includes(dependency.region) ? undefined : cannotRead("from other regions");
  if (dependency.kind === "variable" || dependency.kind === "variableList") {
    if (dependency.region !== region) return cannotRead("from other regions");
    // A list of all namespaces contains what the task may read.
    if (dependency.namespace === namespace || (dependency.kind === "variableList" && dependency.namespace === "*"))
      return undefined;
    return `a task can read only the variables of its own namespace; copy the variable to ${JSON.stringify(namespace)}`;
  }
  return cannotRead(["secret", "secretList", "certificate"].includes(dependency.kind) ? "from Vault" : "from Consul");
}
