import { type Context, hint } from "#cli/shell";

/** Consul is the default provider, so a newcomer looks here for services that the servers do not know. */
export function consulHint(context: Context): void {
  hint(context, "services in Consul are not shown; list them with `consul catalog services`");
}
