import { err, ok, type Result } from "#core/base";
import { parseShares, type Share } from "#core/mesh";
import type { AddressFlags } from "#integrations/consul";
import { checkServiceNames, connectConsul, type MeshContext, runRoot } from "#mesh/local";
import { callersOf, type CallerState, checkNoCanary, clearSplit, endCanary, hasShares, split } from "#mesh/traffic";
import { interruptible } from "./interruptible.ts";

export interface SplitCommand {
  readonly consul: AddressFlags;
  readonly service: string;
  readonly shares: readonly string[];
  readonly key: string;
  readonly force: boolean;
  readonly waitMs: number | undefined;
  readonly signal: AbortSignal;
}

/** The result of a split, and the state of the callers on this machine. */
export interface SplitOutcome {
  readonly shares: readonly Share[];
  /** The callers that applied the shares, or undefined without `-wait`. */
  readonly callers: readonly CallerState[] | undefined;
  /** Whether the callers' request counters match the shares, or undefined if there were too few requests to tell. */
  readonly isConfirmed: boolean | undefined;
  /** The number of requests since the callers applied the shares. */
  readonly requests: number;
}

const POLL_MS = 50;
/** The minimum number of requests for comparing the counters with the shares. */
const REQUESTS_MIN = 200;
/** The longest time to wait for enough traffic after the callers have applied the shares. */
const CONFIRM_MS = 5_000;
/**
 * The number of standard deviations by which the measured shares may differ from the configured ones. Chance alone
 * exceeds this only about once in a million splits.
 */
const DEVIATIONS = 5;

export async function runSplit(command: SplitCommand, context: MeshContext): Promise<Result<SplitOutcome>> {
  const shares = parseShares(command.shares);
  if (!shares.ok) return shares;
  const consul = await connectConsul(command.consul, context);
  if (!consul.ok) return consul;
  const { service, key, force, waitMs } = command;
  const transport = interruptible(consul.value.transport, command.signal);
  const guard = force ? endCanary : checkNoCanary;
  const done = await split(transport, {
    service,
    shares: shares.value,
    key,
    force,
    mayWrite: () => guard(transport, service),
  });
  transport.close();
  if (!done.ok) return done;
  if (waitMs === undefined)
    return ok({ shares: shares.value, callers: undefined, isConfirmed: undefined, requests: 0 });
  return awaitCallers(service, shares.value, waitMs, context);
}

export async function runClear(
  command: Pick<SplitCommand, "consul" | "service" | "force" | "signal">,
  context: MeshContext,
): Promise<Result<string[]>> {
  const consul = await connectConsul(command.consul, context);
  if (!consul.ok) return consul;
  const transport = interruptible(consul.value.transport, command.signal);
  const { service, force } = command;
  const free = await (force ? endCanary : checkNoCanary)(transport, service);
  const cleared = free.ok ? await clearSplit(transport, service, force) : free;
  // If there was nothing to clear, the name of the service may be misspelt.
  const mayBeMisspelt = cleared.ok && cleared.value.length === 0 && !force;
  const named = mayBeMisspelt ? await checkServiceNames(transport, [service]) : ok(undefined);
  transport.close();
  return named.ok ? cleared : named;
}

async function awaitCallers(
  service: string,
  shares: readonly Share[],
  waitMs: number,
  context: MeshContext,
): Promise<Result<SplitOutcome>> {
  const { clock } = context;
  const root = runRoot(context.env);
  const deadlineMs = clock.monotonicMs() + waitMs;
  for (;;) {
    const callers = await callersOf(root, service);
    const behind = callers.filter((caller) => !hasShares(caller, shares));
    if (behind.length === 0) return confirm(root, service, { shares, callers, deadlineMs }, context);
    if (clock.monotonicMs() >= deadlineMs)
      return err(
        "timeout",
        `not every caller has the shares within ${waitMs / 1000} s: ${behind.map(describe).join("; ")}`,
        {
          hint: "the entries are written; `mesh status` shows what a proxy has refused and why",
        },
      );
    await pause(context, POLL_MS);
  }
}

interface Applied {
  readonly shares: readonly Share[];
  readonly callers: readonly CallerState[];
  readonly deadlineMs: number;
}

/**
 * Waits a few seconds for enough requests to confirm the shares. Without traffic, the callers' configuration is the
 * only evidence.
 */
async function confirm(
  root: string,
  service: string,
  { shares, callers, deadlineMs }: Applied,
  context: MeshContext,
): Promise<Result<SplitOutcome>> {
  const { clock } = context;
  const endMs = Math.min(deadlineMs, clock.monotonicMs() + CONFIRM_MS);
  for (;;) {
    const counts = difference(await callersOf(root, service), callers, shares);
    const requests = counts.reduce((sum, count) => sum + count, 0);
    const isEnough = requests >= REQUESTS_MIN;
    if (isEnough || clock.monotonicMs() >= endMs || callers.length === 0)
      return ok({ shares, callers, requests, isConfirmed: isEnough ? fits(counts, shares, requests) : undefined });
    await pause(context, POLL_MS);
  }
}

function difference(now: readonly CallerState[], then: readonly CallerState[], shares: readonly Share[]): number[] {
  return shares.map(({ subset }) =>
    now.reduce((sum, { proxyId, requests }) => {
      const before = then.find((caller) => caller.proxyId === proxyId)?.requests.get(subset) ?? 0;
      // A restarted Envoy counts from 0 again.
      return sum + Math.max(0, (requests.get(subset) ?? 0) - before);
    }, 0),
  );
}

function fits(counts: readonly number[], shares: readonly Share[], requests: number): boolean {
  return shares.every(({ percent }, at) => {
    const share = percent / 100;
    const deviation = Math.sqrt((share * (1 - share)) / requests);
    return Math.abs((counts[at] ?? 0) / requests - share) <= DEVIATIONS * deviation + 1 / requests;
  });
}

function describe({ proxyId, applied }: CallerState): string {
  if (!applied) return `${proxyId} does not answer`;
  return `${proxyId} has ${[...applied].map(([subset, percent]) => `${subset}=${percent}`).join(" ")}`;
}

function pause({ timers }: MeshContext, delayMs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayMs, resolve));
}
