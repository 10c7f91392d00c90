import { type Failure, failure } from "#core/base";
import { type Dependency, vaultAnswer, withoutSecrets } from "#core/template";
import type { SecretRequest, TaskSecrets } from "#client/vault";
import type { OnAnswer, OnExpiry, SourceCondition, SourceWatch } from "./task-watches.ts";

export type VaultDependency = Extract<Dependency, { readonly kind: "secret" | "secretList" | "certificate" }>;

/** While Vault is away or refuses the request, the templates keep the last value. */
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
      // All files change together when a lease is replaced, so that they never name two different users.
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

/** Vault may quote the values of a write that it refuses. */
function withoutParameters(message: string, dependency: VaultDependency): string {
  return dependency.kind === "secret" ? withoutSecrets(message, Object.values(dependency.parameters ?? {})) : message;
}

function versionOf(body: unknown): string | undefined {
  const version = (body as { data?: { metadata?: { version?: unknown } } } | undefined)?.data?.metadata?.version;
  return typeof version === "number" ? `version ${version}` : undefined;
}
