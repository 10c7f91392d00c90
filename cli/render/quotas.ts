import type { QuotaAmounts, QuotaEffect, QuotaSpec, QuotaUsage } from "#core/model";
import { columns } from "./columns.ts";

/** The limits and usage of a region or node pool. The usage is known only for the region that answered. */
interface Scope {
  readonly region: string;
  readonly pool: string;
  readonly limit: QuotaAmounts;
  readonly used: QuotaAmounts | null | undefined;
}

type Column = readonly [title: string, amountOf: (amounts: QuotaAmounts) => number | undefined];

const usualColumns: readonly Column[] = [
  ["CPU Usage", ({ cpu }) => cpu],
  ["Core Usage", ({ cores }) => cores],
  ["Memory Usage", ({ memoryMb }) => memoryMb],
  ["Memory Max Usage", ({ memoryMaxMb }) => memoryMaxMb],
  ["Variables Usage", ({ storage }) => storage?.variablesMb],
];
const columnsIfLimited: readonly Column[] = [
  ["Host Volumes Usage", ({ storage }) => storage?.hostVolumesMb],
  ["Secrets Usage", ({ secretsMb }) => secretsMb],
];

export function quotaLimitsText(spec: QuotaSpec, usage: QuotaUsage): string {
  const scopes = scopesOf(spec, usage);
  if (scopes.length === 0) return "Quota Limits\nNo quota limits defined";
  const shown = [
    ...usualColumns,
    ...columnsIfLimited.filter(([, amountOf]) => scopes.some(({ limit }) => amountOf(limit))),
  ];
  const titles = shown.map(([title]) => title);
  const cells = (scope: Scope): string[] => shown.map(([, amountOf]) => share(scope, amountOf));
  const [regions, pools] = [scopes.filter(({ pool }) => pool === ""), scopes.filter(({ pool }) => pool !== "")];
  return [
    ...table(
      "Quota Limits",
      ["Region", ...titles],
      regions.map((scope) => [scope.region, ...cells(scope)]),
    ),
    ...table(
      "Node Pool Limits",
      ["Region", "Node Pool", ...titles],
      pools.map((scope) => [scope.region, scope.pool, ...cells(scope)]),
    ),
    ...table("Quota Device Limits", ["Region", "Node Pool", "Device Name", "Device Usage"], scopes.flatMap(deviceRows)),
  ].join("\n\n");
}

export function quotaEffectsText(effects: readonly QuotaEffect[]): string {
  const rows = effects.map(({ resource, used, planned, limit }) => [resource, used, planned, limit]);
  return `Quota ${JSON.stringify(effects[0]?.quota)}:\n${columns([["Resource", "Used", "Planned", "Limit"], ...rows])}`;
}

function scopesOf({ limits }: QuotaSpec, usage: QuotaUsage): Scope[] {
  return (limits ?? []).flatMap(({ region, regionLimit }) => {
    if (!regionLimit) return [];
    const used = Object.values(usage.used ?? {}).find((each) => each.region === region)?.regionLimit;
    const pools = (regionLimit.nodePools ?? []).map((limit) => ({
      region,
      pool: limit.nodePool,
      limit,
      used: used?.nodePools?.find(({ nodePool }) => nodePool === limit.nodePool),
    }));
    return [{ region, pool: "", limit: regionLimit, used }, ...pools];
  });
}

function deviceRows(scope: Scope): string[][] {
  return (scope.limit.devices ?? []).map(({ name }) => [
    scope.region,
    scope.pool || "all",
    name,
    share(scope, ({ devices }) => devices?.find((device) => device.name === name)?.count),
  ]);
}

function share({ limit, used }: Scope, amountOf: Column[1]): string {
  const allowed = amountOf(limit);
  return `${used ? (amountOf(used) ?? 0) : "-"} / ${allowed ? Math.max(0, allowed) : "inf"}`;
}

function table(title: string, header: readonly string[], rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : [`${title}\n${columns([header, ...rows])}`];
}
