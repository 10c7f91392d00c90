import type { Progressive } from "#core/model";
import type { CheckSource, FurtherCheck } from "./further.ts";
import type { NoticeKind } from "./notices.ts";
import { type CanaryPlan, defaultPlan } from "./plan.ts";
import type { Tester } from "./testers.ts";

type JobCheck = NonNullable<Progressive["checks"]>[number];

/** Turns the `progressive` block of a job into a plan. The plan has no secrets and runs no programs. */
export function planOfBlock(block: Progressive, names: Pick<CanaryPlan, "service" | "from" | "to">): CanaryPlan {
  return {
    ...defaultPlan,
    ...names,
    steps: block.steps ?? [],
    intervalMs: block.intervalNs / 1e6,
    warmUpMs: block.warmUpNs / 1e6,
    maxHoldMs: block.maxHoldNs / 1e6,
    failedChecks: block.failedChecks,
    errorMargin: block.maxErrors / 100,
    maxP99Ms: block.maxP99Ns === 0 ? undefined : block.maxP99Ns / 1e6,
    gates: block.gates ?? [],
    testers: testersOfBlock(block),
    mirrorPercent: block.mirror?.percent,
    checks: (block.checks ?? []).flatMap(checksOf),
    webhooks: (block.webhooks ?? []).map(({ url, events, timeoutNs, retries, headers }) => ({
      url,
      events: (events ?? []) as readonly NoticeKind[],
      timeoutMs: timeoutNs / 1e6,
      retries,
      headers: headers ?? {},
      secretHeaders: {},
    })),
  };
}

export function testersOfBlock({ testers }: Progressive): Tester[] {
  return (testers ?? []).flatMap(({ header, cookie, value }) => {
    const both = [{ kind: "header", name: header } as const, { kind: "cookie", name: cookie } as const];
    return both.filter(({ name }) => name !== "").map((tester) => ({ ...tester, ...(value !== "" && { value }) }));
  });
}

function checksOf(check: JobCheck): FurtherCheck[] {
  const { name, intervalNs, timeoutNs, failedChecks } = check;
  const source = sourceOf(check);
  const times = {
    ...(intervalNs !== 0 && { intervalMs: intervalNs / 1e6 }),
    ...(timeoutNs !== 0 && { timeoutMs: timeoutNs / 1e6 }),
  };
  return source ? [{ name, failedChecks, source, ...times }] : [];
}

function sourceOf({ prometheus, web }: JobCheck): CheckSource | undefined {
  const headers = { headers: (prometheus ?? web)?.headers ?? {}, secretHeaders: {} };
  if (!prometheus) return web ? { kind: "web", url: web.url, status: web.status || 200, ...headers } : undefined;
  const { address, query, above, below } = prometheus;
  const limits = { ...(above !== null && { above }), ...(below !== null && { below }) };
  return { kind: "prometheus", address, query, ...limits, ...headers };
}
