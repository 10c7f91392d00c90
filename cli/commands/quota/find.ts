import { ok, type Result } from "#core/base";
import { QuotaSpec, QuotaUsage } from "#core/model";
import { chooseByName, type Context } from "#cli/shell";

/** Finds the quota named `prefix`, or else the only one whose name begins with `prefix`, and reads its usage. */
export async function findQuota(
  { api }: Context,
  prefix: string,
): Promise<Result<{ readonly spec: QuotaSpec; readonly usage: QuotaUsage }>> {
  const listed = await api.list("quotas.list", QuotaSpec, { query: { prefix } });
  const spec = listed.ok ? chooseByName("Quota", prefix, listed.value) : listed;
  if (!spec.ok) return spec;
  const usage = await api.read("quota.usage", QuotaUsage, { params: { name: spec.value.name } });
  return usage.ok ? ok({ spec: spec.value, usage: usage.value }) : usage;
}
