import { err, ok, type Result } from "#core/base";
import type { HostVolume, StoredQuota, StoredVariable } from "#core/model";
import { type QuotaAccount, type Store, variableSizeBytes } from "#core/store";
import type { Applying, Outcome } from "./outcome.ts";
import type { QuotaDelete } from "./quota-commands.ts";

const QUOTAS_MAX = 2000;

export const quotaRules = { quotaPut, quotaDelete };

function quotaPut({ store: { quotas }, index }: Applying, { spec, region }: StoredQuota): Result<Outcome> {
  const known = quotas.named(spec.name)?.spec;
  if (!known && quotas.rows.size >= QUOTAS_MAX)
    return err("bad_request", `the region already has ${QUOTAS_MAX} quotas`, {
      hint: "delete one that no namespace uses",
    });
  quotas.put({ spec: { ...spec, createIndex: known?.createIndex ?? index, modifyIndex: index }, region });
  return ok({});
}

/**
 * Deletes a quota unless a namespace uses it. The error does not name the namespaces, because the caller may not be
 * allowed to see them.
 */
function quotaDelete({ store: { quotas } }: Applying, { name }: QuotaDelete): Result<Outcome> {
  const quota = quotas.named(name);
  if (!quota) return err("not_found", "Quota not found", { hint: "`drover quota list` lists the quotas" });
  if (quota.namespaces.size > 0)
    return err("bad_request", `quota ${JSON.stringify(name)} is still used by a namespace`, {
      hint: `\`drover quota status ${name}\` lists its namespaces, and \`drover namespace apply -quota "" NAME\` detaches one`,
    });
  quotas.delete(name);
  return ok({});
}

/**
 * Refuses a variable that would exceed its quota. A change that does not enlarge the variable is always allowed, so
 * that locks keep working after a quota was lowered.
 */
export function refuseVariable({ quotas, variables }: Store, variable: StoredVariable): Result<never> | undefined {
  const quota = quotas.of(variable.namespace);
  if (!quota) return undefined;
  const known = variables.get(variable.namespace, variable.path);
  const growthBytes = variableSizeBytes(variable) - (known ? variableSizeBytes(known) : 0);
  const { name, used, limit } = quota.variablesBytes();
  if (growthBytes <= 0 || used + growthBytes <= limit) return undefined;
  return exceeded(quota, `${name} exhausted (${used + growthBytes} bytes needed > ${limit} limit)`, "purge variables");
}

export function refuseVolume({ quotas }: Store, volume: HostVolume, growthMib: number): Result<never> | undefined {
  const quota = quotas.of(volume.namespace);
  if (!quota) return undefined;
  for (const { name, used, limit } of quota.volumesMib(volume.nodePool)) {
    if (growthMib === 0 && limit < Infinity)
      return err(
        "bad_request",
        `quota ${JSON.stringify(quota.spec.name)} limits ${name}, so volume ${JSON.stringify(volume.name)} must state its size`,
        {
          hint: "set capacity_max, or capacity if you register the volume",
        },
      );
    if (used + growthMib > limit)
      return exceeded(quota, `${name} exhausted (${used + growthMib} MiB needed > ${limit} limit)`, "delete volumes");
  }
  return undefined;
}

function exceeded({ spec: { name } }: QuotaAccount, reason: string, remedy: string): Result<never> {
  return err("bad_request", `quota ${JSON.stringify(name)} exceeded: ${reason}`, {
    hint: `${remedy} or have the quota raised; \`drover quota status ${name}\` shows its usage`,
  });
}
