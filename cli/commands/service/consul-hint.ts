import { type Context, hint } from "#cli/shell";

/**
 * Tells the user how to list the services in Consul. Consul is the default service provider, so newcomers expect
 * `service list` and `service info` to show them.
 */
export function consulHint(context: Context): void {
  hint(context, "services in Consul are not shown; list them with `consul catalog services`");
}
