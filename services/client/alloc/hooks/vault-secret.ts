import { err, ok, type Result } from "#core/base";
import type { VaultBody } from "#core/leases";
import type { TaskSecret } from "#core/model";
import { events } from "#core/runner";
import { encodeValue } from "#core/wire";
import { interpolate } from "#client/task";
import type { TaskContext } from "./contract.ts";
import { vaultSecretsOf } from "./vault.ts";

type Items = Readonly<Record<string, string>>;

/** Reads a `secret` block with the provider "vault". Returns undefined if the task is stopped while it waits. */
export async function vaultItems(block: TaskSecret, context: TaskContext): Promise<Result<Items> | undefined> {
  const { engine, ...others } = block.config ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return err("invalid", `config may contain only engine, not ${JSON.stringify(unknown)}`);
  const body = await firstAnswer(block, context);
  if (!body?.ok) return body;
  const data = (engine === "kv_v2" ? body.value.data?.["data"] : body.value.data) ?? {};
  const textOf = (value: unknown): string => (typeof value === "string" ? value : encodeValue(value));
  return ok(Object.fromEntries(Object.entries(data).map(([key, value]) => [key, textOf(value)])));
}

function firstAnswer({ name, path }: TaskSecret, context: TaskContext): Promise<Result<VaultBody> | undefined> {
  return new Promise((resolve) => {
    const secrets = vaultSecretsOf(context);
    if (!secrets) return resolve(err("invalid", "the task needs a vault block"));
    if (context.signal.aborted) return resolve(undefined);
    const abort = (): void => finish(undefined);
    const finish = (result: Result<VaultBody> | undefined): void => {
      context.signal.removeEventListener("abort", abort);
      watch.stop();
      resolve(result);
    };
    const missing = (): void => context.emit(events.template(`Missing: vault.read(${path}) for secret "${name}"`));
    const watch = secrets.watch(
      { kind: "read", path: interpolate(path, context.scope()) },
      { changed: (body) => (body ? finish(ok(body)) : missing()), failed: (failure) => finish({ ok: false, failure }) },
    );
    context.signal.addEventListener("abort", abort);
  });
}
