import { type Failure, failure } from "#core/base";
import { type Dependency, vaultAnswer, withoutSecrets } from "#core/template";
import type { SecretRequest, TaskSecrets } from "#client/vault";
import type { OnAnswer, OnExpiry, SourceCondition, SourceWatch } from "./task-watches.ts";

export type VaultDependency = Extract<Dependency, { readonly kind: "secret" | "secretList" | "certificate" }>;

/** Watches a dependency in Vault. While Vault is unavailable or refuses the request, templates keep the last value. */
export function watchVault(
  secrets: TaskSecrets,
  dependency: VaultDependency,
  onAnswer: OnAnswer,
  onExpiry: OnExpiry,
): SourceWatch {
  let refusal: Failure | undefined;
  const watch = secrets.watch(requestOf(dependency), {
    changed(body) {
      refusal = undefined;
      // A new lease is urgent: all files must change at once, or they could contain the credentials of different
      // leases.
      onAnswer(vaultAnswer(dependency, body), {
        version: versionOf(body),
        isUrgent: watch.status().leaseEndMs !== undefined,
      });
    },
    failed: (reason) => void (refusal = reason),
    notReplaced: (text) => onExpiry(withoutParameters(text, dependency)),
  });
  const condition = (): SourceCondition => {
    const { next, leaseEndMs, problem } = watch.status();
    return {
      problem:
        problem === undefined
          ? undefined
          : failure(refusal?.code ?? "unavailable", withoutParameters(problem, dependency)),
      leaseEvent: next?.event,
      leaseEventTimeMs: next?.atMs,
      leaseEndTimeMs: leaseEndMs,
    };
  };
  return { stop: () => watch.stop(), refresh: () => watch.refresh(), condition };
}

function requestOf(dependency: VaultDependency): SecretRequest {
  if (dependency.kind === "secretList") return { kind: "list", path: dependency.path };
  const { kind, path, parameters } = dependency;
  if (kind === "certificate") return { kind, path, parameters };
  return { kind: parameters === undefined ? "read" : "write", path, parameters };
}

/** Redacts the parameters of a write from a message, because Vault may quote them when it refuses the write. */
function withoutParameters(message: string, dependency: VaultDependency): string {
  return dependency.kind === "secret" ? withoutSecrets(message, Object.values(dependency.parameters ?? {})) : message;
}

function versionOf(body: unknown): string | undefined {
  const version = (body as { data?: { metadata?: { version?: unknown } } } | undefined)?.data?.metadata?.version;
  return typeof version === "number" ? `version ${version}` : undefined;
}
