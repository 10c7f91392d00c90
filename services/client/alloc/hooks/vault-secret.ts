import { err, ok, type Result } from "#core/base";
import type { VaultBody } from "#core/leases";
import type { TaskSecret } from "#core/model";
import { events } from "#core/runner";
import { encodeValue } from "#core/wire";
import { interpolate } from "#client/task";
import type { TaskContext } from "./contract.ts";
import type { LeasedBlocks } from "./leased-blocks.ts";
import { vaultSecretsOf } from "./vault.ts";

type Items = Readonly<Record<string, string>>;

/** Reads a `secret` block with the provider "vault". Returns undefined if the task is stopped while it waits. */
export async function vaultItems(
  block: TaskSecret,
  context: TaskContext,
  leases: LeasedBlocks,
): Promise<Result<Items> | undefined> {
  const { engine, ...others } = block.config ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return err("invalid", `config may contain only engine, not ${JSON.stringify(unknown)}`);
  const body = await firstAnswer(block, context, leases);
  if (!body?.ok) return body;
  const data = (engine === "kv_v2" ? body.value.data?.["data"] : body.value.data) ?? {};
  const textOf = (value: unknown): string => (typeof value === "string" ? value : encodeValue(value));
  return ok(Object.fromEntries(Object.entries(data).map(([key, value]) => [key, textOf(value)])));
}

/**
 * Waits for the first value of a secret. If the secret has a lease, the watch continues until the next start of the
 * task.
 */
function firstAnswer(
  { name, path }: TaskSecret,
  context: TaskContext,
  leases: LeasedBlocks,
): Promise<Result<VaultBody> | undefined> {
  return new Promise((resolve) => {
    const secrets = vaultSecretsOf(context);
    const owner = context.task.vault ? "the configuration of this node" : "the task";
    if (!secrets) return resolve(err("invalid", `${owner} needs a vault block`));
    if (context.signal.aborted) return resolve(undefined);
    let isLeased = false;
    const abort = (): void => finish(undefined);
    const finish = (result: Result<VaultBody> | undefined): void => {
      context.signal.removeEventListener("abort", abort);
      if (!isLeased) watch.stop();
      resolve(result);
    };
    const changed = (body: VaultBody | undefined): void => {
      if (!body) return context.emit(events.template(`Missing: vault.read(${path}) for secret "${name}"`));
      if (body.lease_id) {
        isLeased = true;
        leases.note(name, body.lease_id);
      }
      finish(ok(body));
    };
    const watch = secrets.watch(
      { kind: "read", path: interpolate(path, context.scope()) },
      {
        changed,
        failed: (failure) => finish({ ok: false, failure }),
        notReplaced: (text) => context.emit(events.template(`Cannot replace secret "${name}", and ${text}`)),
      },
    );
    context.control.keepOpen({ [Symbol.dispose]: () => watch.stop() });
    context.signal.addEventListener("abort", abort);
  });
}
