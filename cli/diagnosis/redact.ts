import { REDACTED } from "#core/base";
import { withoutUrlSecrets } from "#core/config";

/** Matches JWTs, and the tokens of Vault and OpenBao. */
const TOKEN = /\b(?:eyJ[\w.-]{16,}|(?:hv[sbr]|s)\.[\w-]{24,})/g;
/** Matches a value whose label marks it as a secret, as in `password=…` or `Authorization: Bearer …`. */
const NAMED_VALUE = /((?:token|secret|password|passwd)=(?:\\?")?|Bearer )[^\s"\\]+/gi;
/** The members whose content users choose freely, so that nobody can tell whether it is secret. */
const FREE_FORM: ReadonlySet<string> = new Set(["Meta", "Options", "Config", "Args", "HTTPAPIResponseHeaders"]);

/**
 * Removes the `known` secrets from a string, and anything that looks like a secret. The answers in a bundle have no
 * secret fields, but a message in them may still quote a secret.
 */
export function redactText(text: string, known: readonly string[]): string {
  const cleaned = withoutUrlSecrets(text).replace(TOKEN, REDACTED).replace(NAMED_VALUE, `$1${REDACTED}`);
  return known.reduce((rest, secret) => rest.replaceAll(secret, REDACTED), cleaned);
}

/** Keeps the names in free-form members, and removes their values. */
export function redactFreeForm(json: string): string {
  const blank = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value), (_, item: unknown) => (typeof item === "string" ? REDACTED : item));
  return JSON.stringify(JSON.parse(json, (name, value: unknown) => (FREE_FORM.has(name) ? blank(value) : value)));
}

/** Removes the payloads from a line of the event stream, because they contain whole jobs with their environments. */
export function withoutPayloads(line: string): string {
  return JSON.stringify(JSON.parse(line, (name, value: unknown) => (name === "Payload" ? undefined : value)));
}
