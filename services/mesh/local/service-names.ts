import { err, nearest, ok, type Result } from "#core/base";
import { readServices, type Transport } from "#integrations/consul";

/** Stands for every service in an intention. */
const ANY = "*";

/**
 * Refuses names of services that are not in any datacenter's catalogue, and suggests the service that was probably
 * meant. If the token may not see all services, every name is accepted, because the service may exist.
 */
export async function checkServiceNames(transport: Transport, names: readonly string[]): Promise<Result<void>> {
  const seen = await readServices(transport);
  if (!seen.ok) return seen;
  for (const name of names) {
    if (name === ANY || !seen.value.isComplete || seen.value.names.includes(name)) continue;
    const meant = meantText(name, seen.value.names);
    return err("not_found", `there is no service ${JSON.stringify(name)} in Consul's catalogue`, {
      hint: `${meant === undefined ? "" : `${meant} `}-force accepts the name as it is`,
    });
  }
  return ok(undefined);
}

/** Returns a "did you mean" hint with the most similar known name, or undefined if none is similar. */
export function meantText(name: string, known: readonly string[]): string | undefined {
  const meant = nearest(name, known);
  return meant === undefined ? undefined : `did you mean ${JSON.stringify(meant)}?`;
}
