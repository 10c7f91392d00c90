import { err, type Result } from "#core/base";
import type { WrappedKey } from "#core/model";
import type { KeyWrapper } from "./ports.ts";

/** Wraps with `active`, and unwraps with whichever provider has wrapped a key. This lets keys move between providers. */
export function wrapperSet(active: KeyWrapper, others: readonly KeyWrapper[]): KeyWrapper {
  return {
    provider: active.provider,
    isCurrent: (wrapped) => active.isCurrent(wrapped),
    async wrap(key, context) {
      const wrapped = await active.wrap(key, context);
      // Unwrap the result as a test. A key service may allow encryption but deny decryption, which would otherwise go
      // unnoticed until a restart.
      const unwrapped = wrapped.ok ? await active.unwrap(wrapped.value, context) : wrapped;
      return unwrapped.ok ? wrapped : unwrapped;
    },
    async unwrap(wrapped, context) {
      const wrapper = [active, ...others].find(({ provider }) => provider === wrapped.provider);
      return wrapper ? wrapper.unwrap(wrapped, context) : notConfigured(wrapped);
    },
  };
}

function notConfigured({ provider }: WrappedKey): Result<never> {
  return err("unavailable", `it needs the block keyring "${provider}", which the configuration lacks`, {
    hint: "add the block again; to leave this provider, keep it with active = false until all keys have moved",
  });
}
