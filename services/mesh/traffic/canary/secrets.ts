import { readFileSync, statSync } from "node:fs";
import { err, ok, ownMember, type Result, Secret } from "#core/base";
import { type CanaryPlan, type Headers, isReference } from "#core/canary";

export type Env = Readonly<Record<string, string | undefined>>;

const SIZE_MAX = 16 * 1024;

/**
 * Reads the secret that `env:NAME` or `file:PATH` refers to. Error messages never contain the secret or a part of it.
 */
export function resolveSecret(reference: string, env: Env): Result<Secret> {
  const [, from, name = ""] = /^(env|file):(.+)$/.exec(reference) ?? [];
  const found = from === "env" ? fromEnvironment(name, env) : fromFile(name);
  if (!found.ok) return found;
  const text = found.value.trim();
  const isPrintable = text !== "" && text.length <= SIZE_MAX && /^[\x20-\x7e]*$/.test(text);
  return isPrintable ? ok(new Secret(text)) : err("invalid", `${reference} is empty, too long, or not printable text`);
}

function fromEnvironment(name: string, env: Env): Result<string> {
  const value = ownMember(env, name);
  return value === undefined ? err("not_found", `the environment variable ${name} is not set`) : ok(value);
}

function fromFile(path: string): Result<string> {
  try {
    if (statSync(path).size > SIZE_MAX) return err("invalid", `${path} is larger than ${SIZE_MAX} bytes`);
    return ok(readFileSync(path, "utf8"));
  } catch (error) {
    return err("io", `${path}: ${(error as NodeJS.ErrnoException).code ?? "cannot be read"}`);
  }
}

/**
 * Returns all headers of a request. Plain headers are treated as secrets too, in case a user has put a secret in one.
 * A secret header replaces a plain one in any spelling, because the two values would otherwise be joined.
 */
export function resolveHeaders({ headers, secretHeaders }: Headers, env: Env): Result<ReadonlyMap<string, Secret>> {
  const all = new Map(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), new Secret(value)]));
  for (const [name, reference] of Object.entries(secretHeaders)) {
    const secret = resolveSecret(reference, env);
    if (!secret.ok) return err(secret.failure.code, `header ${name}: ${secret.failure.message}`);
    all.set(name.toLowerCase(), secret.value);
  }
  return ok(all);
}

/** Checks that every secret of the plan can be read, before the rollout begins. */
export function checkSecrets({ checks, webhooks }: CanaryPlan, env: Env): Result<void> {
  const sources = checks.flatMap(({ name, source }) =>
    source.kind === "command" ? [] : [[`check ${name}`, source] as const],
  );
  const hooks = webhooks.map((hook, at) => [`webhook ${at + 1}`, hook] as const);
  for (const [who, headers] of [...sources, ...hooks]) {
    const found = resolveHeaders(headers, env);
    if (!found.ok) return err(found.failure.code, `${who}: ${found.failure.message}`);
  }
  for (const [who, { url }] of hooks) {
    const found = resolveUrl(url, env);
    if (!found.ok) return err(found.failure.code, `${who}: ${found.failure.message}`);
  }
  return ok(undefined);
}

/** Returns the URL itself, or resolves it if it is an `env:` or `file:` reference. */
export function resolveUrl(url: string, env: Env): Result<Secret> {
  const found = isReference(url) ? resolveSecret(url, env) : ok(new Secret(url));
  if (!found.ok) return found;
  return /^https?:\/\//.test(found.value.reveal("wire")) ? found : err("invalid", "it is not an http or https URL");
}
