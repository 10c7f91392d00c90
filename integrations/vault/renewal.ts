import { type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import type { VaultClient } from "./client.ts";

const RETRY_MS = 10_000;
const SHORTEST_INTERVAL_MS = 500;
const LONGEST_INTERVAL_MS = 3_600_000;

/** Renews the client's token after half of each lease. Unlike node-vault's own renewal, it continues after errors. */
export function keepTokenAlive(client: VaultClient, timers: Timers, logger: Logger): TimerHandle {
  let isCancelled = false;
  let isFailing = false;
  const run = async (): Promise<void> => {
    const delayMs = await renew(client);
    if (isCancelled) return;
    if (!delayMs.ok && !isFailing)
      logger.log("warn", `cannot renew the Vault token: ${delayMs.failure.message}`, { hint: delayMs.failure.hint });
    isFailing = !delayMs.ok;
    timer = timers.after(delayMs.ok ? delayMs.value : RETRY_MS, () => void run());
  };
  let timer = timers.after(0, () => void run());
  return {
    cancel() {
      isCancelled = true;
      timer.cancel();
    },
  };
}

/** Renews the token if it is renewable, and returns the time until the next renewal. */
async function renew(client: VaultClient): Promise<Result<number>> {
  const token = await client.call<{ data: { renewable: boolean } }>("GET", "auth/token/lookup-self");
  if (!token.ok) return token;
  if (!token.value.data?.renewable) return ok(LONGEST_INTERVAL_MS);
  const renewed = await client.call<{ auth: { lease_duration: number } }>("POST", "auth/token/renew-self", {});
  if (!renewed.ok) return renewed;
  const leaseMs = (renewed.value.auth?.lease_duration ?? 0) * 1000;
  return ok(Math.min(Math.max(leaseMs / 2, SHORTEST_INTERVAL_MS), LONGEST_INTERVAL_MS));
}
