import { product } from "#core/base";
import {
  type Answer,
  type Dependency,
  encodeAnswer,
  type RegistrationData,
  serviceAnswer,
  serviceNamesAnswer,
} from "#core/template";
import { hashOf } from "./history.ts";
import type { SharedQueries } from "./queries.ts";
import type { DependencySources } from "./task-templates.ts";

type NamespaceRows = readonly { readonly Services: readonly RegistrationData[] }[];

/** Provides the services of a task's namespace to its templates. */
export function liveSources(queries: SharedQueries, namespace: string, region: string): DependencySources {
  return {
    watch(dependency, onAnswer) {
      const message = refusalOf(dependency, region);
      if (message !== undefined) {
        queueMicrotask(() => onAnswer({ kind: "error", message }));
        return { stop: () => undefined };
      }
      const list =
        dependency.kind === "nomadService" ? `service/${encodeURIComponent(dependency.service)}` : "services";
      let known = "";
      return queries.watch(`/v1/${list}?namespace=${encodeURIComponent(namespace)}`, (rows) => {
        const answer = answerOf(dependency, rows);
        const hash = hashOf(encodeAnswer(answer));
        if (hash !== known) onAnswer(answer);
        known = hash;
      });
    },
  };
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
function refusalOf(dependency: Dependency, region: string): string | undefined {
  const cannotRead = (what: string): string =>
    `${product.displayName} ${product.version} cannot read ${what} in templates yet`;
  if (dependency.kind === "nomadService" || dependency.kind === "nomadServices")
    return ["", region].includes(dependency.region) ? undefined : cannotRead("from other regions");
  if (["variable", "variableList"].includes(dependency.kind)) return cannotRead("variables");
  return cannotRead(["secret", "secretList", "certificate"].includes(dependency.kind) ? "from Vault" : "from Consul");
}
