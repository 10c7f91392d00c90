import { Namespace, type QuotaAmounts, type QuotaResources, QuotaSpec, QuotaUsage } from "#core/model";
import { Meter } from "../design/figures.tsx";
import { Empty, Facts, Page, Panel } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { mebibytesText, megahertzText, numberText } from "../design/text.tsx";
import { Loaded, RegionChoice } from "../parts/loaded.tsx";
import { useLive } from "../state/live.ts";

type Amount = readonly [name: string, amount: number, format: (amount: number) => string];

export function QuotasPage() {
  const [quotas, usages, namespaces] = [
    useLive("quotas.list", QuotaSpec),
    useLive("quotas.usages", QuotaUsage),
    useLive("namespaces.list", Namespace),
  ];
  const empty = (
    <Panel>
      <Empty
        icon="gauge"
        title="There are no quotas."
        advice="A quota limits what the jobs of namespaces may reserve. `drover quota init` writes an example."
      />
    </Panel>
  );
  return (
    <Page title="Quotas" actions={<RegionChoice />}>
      <Loaded live={quotas} empty={empty}>
        {() => (
          <div class="columns even">
            {quotas.rows.map((quota) => (
              <Quota
                key={quota.name}
                quota={quota}
                usage={usages.rows.find(({ name }) => name === quota.name)}
                namespaces={namespaces.rows.filter((each) => each.quota === quota.name).map(({ name }) => name)}
              />
            ))}
          </div>
        )}
      </Loaded>
    </Page>
  );
}

function Quota({
  quota,
  usage,
  namespaces,
}: {
  readonly quota: QuotaSpec;
  readonly usage: QuotaUsage | undefined;
  readonly namespaces: readonly string[];
}) {
  const [measured] = Object.values(usage?.used ?? {});
  const used = new Map(amountsOf(measured?.regionLimit).map(([name, amount]) => [name, amount]));
  const limits = amountsOf(quota.limits?.find(({ region }) => region === measured?.region)?.regionLimit).filter(
    ([, limit]) => limit !== 0,
  );
  const exhausted = limits.filter(([name, limit]) => limit > 0 && (used.get(name) ?? 0) >= limit).map(([name]) => name);
  return (
    <Panel
      title={quota.name}
      note={<span class="muted">{quota.description}</span>}
      tools={exhausted.length > 0 && <Status word="exhausted" />}
    >
      <Facts
        of={[
          ["Namespaces", namespaces.join(", ") || "none"],
          [
            "Reason",
            exhausted.length > 0 && `New allocations wait, because nothing is left of: ${exhausted.join(", ")}.`,
          ],
          ["Limits", limits.length === 0 && "none in this region"],
          ...limits.map(
            ([name, limit, format]) =>
              [
                name,
                limit < 0 ? "not allowed" : <Meter used={used.get(name) ?? 0} total={limit} format={format} />,
              ] as const,
          ),
        ]}
      />
    </Panel>
  );
}

function amountsOf(resources: QuotaResources | null | undefined): Amount[] {
  const of = ({ cpu, cores, memoryMb, memoryMaxMb, secretsMb, devices, storage }: QuotaAmounts): Amount[] => [
    ["CPU", cpu, megahertzText],
    ["Cores", cores, numberText],
    ["Memory", memoryMb, mebibytesText],
    ["Maximum memory", memoryMaxMb, mebibytesText],
    ["Secrets", secretsMb, mebibytesText],
    ["Variables", storage?.variablesMb ?? 0, mebibytesText],
    ["Host volumes", storage?.hostVolumesMb ?? 0, mebibytesText],
    ...(devices ?? []).map(({ name, count }): Amount => [`Device ${name}`, count, numberText]),
  ];
  const ofPools = (resources?.nodePools ?? []).flatMap((pool) =>
    of(pool).map(([name, ...rest]): Amount => [`${name} in pool ${pool.nodePool}`, ...rest]),
  );
  return resources ? [...of(resources), ...ofPools] : [];
}
