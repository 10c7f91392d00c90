import { type Context, hint } from "#cli/shell";

/** Says where to find services in Consul. It is the default provider, so newcomers expect to see its services here. */
export function consulHint(context: Context): void {
  hint(context, "services in Consul are not shown; list them with `consul catalog services`");
}
