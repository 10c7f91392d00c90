import { err, ok, type Result } from "#core/base";
import { decide, hasPermissions, type IntentionVerdict } from "#core/mesh";
import { type AddressFlags, matchIntentions, needsPermissions, readEntry, withPermissions } from "#integrations/consul";
import { checkServiceNames, connectConsul, type MeshContext } from "#mesh/local";

export interface CheckCommand {
  readonly consul: AddressFlags;
  readonly source: string;
  readonly destination: string;
  /** The HTTP request to check. If it is undefined, only the connection is checked. */
  readonly request: { readonly method: string; readonly path: string } | undefined;
  /** Whether to accept services that are not in the catalogue. */
  readonly force: boolean;
}

/** Says whether a call is allowed and which intention decides. The decision follows the same rules as Envoy's. */
export async function checkCall(command: CheckCommand, context: MeshContext): Promise<Result<IntentionVerdict>> {
  const consul = await connectConsul(command.consul, context);
  if (!consul.ok) return consul;
  const { transport, identity } = consul.value;
  const matched = await matchIntentions(transport, command.destination);
  const { source, request, destination, force } = command;
  const named = force ? ok(undefined) : await checkServiceNames(transport, [source, destination]);
  const needsEntry = matched.ok && needsPermissions(matched.value);
  const entry = needsEntry ? await readEntry(transport, "service-intentions", command.destination) : ok(null);
  transport.close();
  if (!matched.ok) return matched;
  if (!named.ok) return named;
  if (!entry.ok) return entry;
  const intentions = withPermissions(matched.value, entry.value);
  const call = { source, ...(request && { request: { ...request, headers: {} } }) };
  const verdict = decide(intentions, identity.defaultAllow, call);
  if (verdict.ok && verdict.value.by && hasPermissions(verdict.value.by) && !request)
    return err("invalid", `what ${source} may do at ${destination} depends on the request`, {
      field: "-path",
      hint: "name it with -path and -method",
    });
  return verdict;
}
