import { err, FailureError, ok, type Result } from "#core/base";
import { type Environment, Lookup } from "./lookup.ts";
import { parseAutoJoin } from "./parse.ts";

const LOOKUP_TIMEOUT_MS = 25_000;
const ADDRESSES_MAX = 256;
/**
 * The keys that are allowed only in the agent's configuration. With them, a caller of the API could make the agent read
 * local files, or send its credentials to any address.
 */
const CONFIGURATION_KEYS = ["endpoint", "credentials_file", "kubeconfig"];

interface DiscoveryOptions {
  readonly environment: Environment;
  /** Says whether the string comes from the agent's own configuration, and not from a caller of its API. */
  readonly isConfigured: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Returns the addresses that an auto-join string describes. It fails if there are none. */
export async function discover(text: string, options: DiscoveryOptions): Promise<Result<string[]>> {
  const parsed = parseAutoJoin(text);
  if (!parsed.ok) return parsed;
  const { provider, load, settings } = parsed.value;
  const forbidden = CONFIGURATION_KEYS.find((key) => settings.has(key) && !options.isConfigured);
  if (forbidden)
    return err("denied", `${forbidden} is allowed only in the agent's configuration`, {
      hint: "put the string in retry_join, or set the provider's variable in the agent's environment",
    });
  const signal = AbortSignal.any([AbortSignal.timeout(LOOKUP_TIMEOUT_MS), ...(options.signal ? [options.signal] : [])]);
  try {
    const found = new Set<string>();
    for await (const address of (await load()).addresses(new Lookup(settings, options.environment, signal)))
      if (address && found.add(address).size === ADDRESSES_MAX) break;
    if (found.size > 0) return ok([...found]);
    return err("not_found", `${provider}: no running machine matches`, { hint: "check the tags of the servers" });
  } catch (error) {
    // Only our own messages are shown. Those of parsers quote their input, which may contain credentials.
    const reason = error instanceof FailureError ? error.message : "an answer or a credential has an unexpected form";
    const hint = error instanceof FailureError ? error.failure.hint : undefined;
    return err("unavailable", `${provider}: ${reason}`, {
      hint: hint ?? "check the credentials and their permissions",
    });
  }
}
