import { err, ok, type Result } from "#core/base";
import { AuthMethodConfig } from "#core/model";
import { parseJson, wireName } from "#core/wire";
import { type Context, type Flag, jsonAndTemplateFlags, readInput } from "#cli/shell";

export const methodFlags: readonly Flag[] = [
  { name: "type", type: "text", value: "type", help: "Either OIDC or JWT." },
  {
    name: "max-token-ttl",
    type: "text",
    value: "duration",
    help: "The lifetime of the tokens that the method issues.",
  },
  { name: "token-locality", type: "text", value: "locality", help: "Either local or global." },
  {
    name: "token-name-format",
    type: "text",
    value: "format",
    help: "The name of each token. It may contain claims, such as ${value.user}.",
  },
  { name: "default", type: "bool", help: "Makes `login` use this method unless it is given another." },
  {
    name: "config",
    type: "text",
    value: "json",
    help: "The configuration as JSON. @FILE reads it from a file, and - from the standard input.",
  },
  ...jsonAndTemplateFlags,
];

/** Builds the body of a request. The server keeps the stored value of every field that is left out. */
export async function methodBody(context: Context, name: string, isDefault: boolean): Promise<Result<string>> {
  const { flags } = context;
  const config = await readConfig(context, flags.text("config") ?? "null");
  if (!config.ok)
    return err("invalid", `Error loading configuration: ${config.failure.message}`, {
      hint: "-config takes JSON, or @FILE to read it from a file",
    });
  return ok(
    JSON.stringify({
      Name: name,
      Type: flags.text("type")?.toUpperCase(),
      TokenLocality: flags.text("token-locality"),
      TokenNameFormat: flags.text("token-name-format"),
      MaxTokenTTL: flags.text("max-token-ttl"),
      Default: isDefault,
      Config: config.value,
    }),
  );
}

async function readConfig(context: Context, option: string): Promise<Result<unknown>> {
  const text =
    option === "-" || option.startsWith("@") ? await readInput(context, option.replace(/^@/, "")) : ok(option);
  const config = text.ok ? parseJson(text.value) : text;
  if (!config.ok || typeof config.value !== "object") return config;
  return refuseUnknownKey(config.value ?? {}) ?? config;
}

/**
 * Refuses a configuration with an unknown key. The API ignores such keys, so a misspelt BoundAudiences would silently
 * admit tokens for every audience.
 */
function refuseUnknownKey(config: object): Result<never> | undefined {
  const known = AuthMethodConfig.entries.map(([name, field]) => wireName(AuthMethodConfig, name, field).toLowerCase());
  const unknown = Object.keys(config).find((key) => !known.includes(key.toLowerCase()));
  if (unknown === undefined) return undefined;
  return err("invalid", `the key ${JSON.stringify(unknown)} is unknown; docs/sign-in.md lists the keys`);
}
