import { err, type Logger, ok, type Result, type Timers } from "#core/base";
import type { AgentSettings } from "#core/config";
import { FileWrapper, type KeyWrapper, wrapperSet } from "#server/keyring";

type Blocks = NonNullable<AgentSettings["keyring"]>;

export interface OpenWrapper {
  readonly wrapper: KeyWrapper;
  readonly close: () => void;
}

/** Connects to the providers that the `keyring` blocks name. Keys on disk stay readable, so they can be migrated. */
export async function openKeyWrapper(
  { keyring: blocks = {} }: AgentSettings,
  keystore: string,
  { timers, logger }: { readonly timers: Timers; readonly logger: Logger },
): Promise<Result<OpenWrapper>> {
  const active = activeProvider(blocks);
  if (!active.ok) return active;
  const [file, settings] = [new FileWrapper(keystore), blocks["transit"]];
  if (!settings) return ok({ wrapper: wrapperSet(file, []), close: () => undefined });
  if (!settings.key_name || !settings.mount_path)
    return err("invalid", 'keyring "transit" needs key_name and mount_path', { field: "keyring" });
  const { keepTokenAlive, TransitWrapper, vaultAddressFrom, VaultClient } = await import("#integrations/vault");
  const address = vaultAddressFrom(settings, process.env);
  if (!address.ok) return address;
  const client = new VaultClient(address.value);
  const transit = new TransitWrapper(client, settings.mount_path, settings.key_name);
  const renewal = settings.disable_renewal ? undefined : keepTokenAlive(client, timers, logger.child("keyring"));
  return ok({
    wrapper: active.value === "transit" ? wrapperSet(transit, [file]) : wrapperSet(file, [transit]),
    close() {
      renewal?.cancel();
      client.close();
    },
  });
}

function activeProvider(blocks: Blocks): Result<string> {
  const providers = Object.keys(blocks);
  if (providers.length === 0) return ok("aead");
  const unknown = providers.find((provider) => provider !== "aead" && provider !== "transit");
  if (unknown !== undefined)
    return err("not_built", `keyring "${unknown}": this version does not support that key service`, {
      field: "keyring",
      hint: 'use "transit" for Vault, or "aead" for a key on disk',
    });
  const [active, other] = providers.filter((provider) => blocks[provider]?.active ?? providers.length === 1);
  if (active !== undefined && other === undefined) return ok(active);
  return err("invalid", "exactly one keyring block must have active = true", {
    field: "keyring",
    hint: 'keyring "aead" { active = true } keeps the wrapping key on disk',
  });
}
