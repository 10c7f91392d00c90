import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "#core/base";
import { type CanaryPlan, type FurtherCheck, type Headers, isReference, type Webhook } from "#core/canary";

/**
 * Decides whether a stored plan may be continued on this machine. The plan comes from Consul's key-value store, and
 * others may write there. They must not be able to run programs here or to have secrets of this machine sent somewhere.
 * Therefore such checks and webhooks are accepted only if the user's own canary file contains the same ones.
 */
export function checkTrust(stored: CanaryPlan, own: CanaryPlan | undefined): Result<void> {
  const [untrusted] = stored.checks.filter((check) => needsTrust(check) && !isIn(check, own?.checks));
  const hasUntrustedHook = stored.webhooks.some((hook) => !isTrusted(hook, own));
  if (!untrusted && !hasUntrustedHook) return ok(undefined);
  const what = untrusted
    ? `the check ${untrusted.name} runs a program or sends a secret`
    : "a webhook is sent a secret";
  return err("denied", `the canary of ${stored.service} can only be continued with its file: ${what}`, {
    hint: `start it with the same file as before: mesh canary -file FILE; only mesh canary abort ${stored.service} works without it`,
  });
}

/** Returns the webhooks of a stored plan that may receive events from this machine. */
export function trustedWebhooks(stored: CanaryPlan, own: CanaryPlan | undefined): readonly Webhook[] {
  return stored.webhooks.filter((hook) => isTrusted(hook, own));
}

function isTrusted(hook: Webhook, own: CanaryPlan | undefined): boolean {
  const hasSecret = sendsSecret(hook) || isReference(hook.url);
  return !hasSecret || isIn(hook, own?.webhooks);
}

function needsTrust({ source }: FurtherCheck): boolean {
  return source.kind === "command" || sendsSecret(source);
}

function sendsSecret({ secretHeaders }: Headers): boolean {
  return Object.keys(secretHeaders).length > 0;
}

function isIn(wanted: object, known: readonly object[] | undefined): boolean {
  return known?.some((each) => isDeepStrictEqual(JSON.parse(JSON.stringify(each)), wanted)) ?? false;
}
