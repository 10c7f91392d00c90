import { err, type Failure, isUuid, product, type Result } from "#core/base";
import { Deployment } from "#core/model";
import { canBeginId, deploymentTable, searchablePrefix } from "#cli/render";
import { type Context, hintAtOtherRegions } from "#cli/shell";

/** Finds the only deployment whose id begins with the given prefix. */
export async function findDeployment(context: Context, wanted: string): Promise<Result<Deployment>> {
  const { api, program } = context;
  const query = { namespace: context.namespace || "*" };
  if (isUuid(wanted))
    return explained(await api.read("deployment.read", Deployment, { params: { id: wanted }, query }));
  if (program !== product.compatibleName && !canBeginId(wanted)) return notFound(wanted);
  const search = { ...query, prefix: searchablePrefix(wanted) };
  const found = await api.list("deployments.list", Deployment, { query: search });
  if (!found.ok) return explained(found);
  const isWanted = ({ id }: Deployment): boolean => id.startsWith(wanted);
  const matching = found.value.filter(isWanted);
  if (matching.length === 1) return { ok: true, value: matching[0] as Deployment };
  if (matching.length === 0)
    return notFound(wanted, await hintAtOtherRegions(context, "deployments.list", Deployment, search, isWanted));
  return err("invalid", `Prefix matched multiple deployments\n\n${deploymentTable(matching, false)}`);
}

function explained<T>(found: Result<T>): Result<T> {
  if (found.ok) return found;
  const failure: Failure = { ...found.failure, message: `Error retrieving deployment: ${found.failure.message}` };
  return { ok: false, failure };
}

function notFound(wanted: string, hint?: string): Result<never> {
  const message = `Deployment ID ${JSON.stringify(wanted)} not found`;
  return err("not_found", message, { hint: hint ?? "`drover deployment list` shows all deployments" });
}
