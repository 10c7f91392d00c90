import type { Clock, Logger, Random } from "#core/base";
import type { Consensus } from "#server/consensus";
import type { Keyring } from "#server/keyring";
import { SignIn } from "#server/sign-in";
import type { Tokens } from "#server/tokens";
import type { AgentOptions } from "./options.ts";
import { tokenOptions } from "./token-settings.ts";

export function openSignIn(
  { settings }: AgentOptions,
  { consensus, keyring, tokens }: { readonly consensus: Consensus; readonly keyring: Keyring; readonly tokens: Tokens },
  machine: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
): SignIn {
  const signIn = new SignIn({
    ...machine,
    logger: machine.logger.child("sign-in"),
    store: () => consensus.store,
    propose: consensus.propose.bind(consensus),
    ttl: tokenOptions(settings).ttl,
    keyring,
    tokens,
  });
  keyring.addUser(signIn.methods);
  return signIn;
}
