import { useMemo } from "preact/hooks";
import { err, shortId } from "#core/base";
import { Allocation, hasEnded, Node, NodeListStub, outagesOf } from "#core/model";
import { parseDuration } from "#core/values";
import { Meter, Moments } from "../design/figures.tsx";
import { Empty, Facts, Notice, Page, Panel, Tabs } from "../design/layout.tsx";
import { Status, toneOf } from "../design/status.tsx";
import { Table } from "../design/table.tsx";
import { Ago, counted, mebibytesText, megahertzText, Prose, sentence } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { Allocations } from "../parts/allocations.tsx";
import { List, Loaded, RegionNotices } from "../parts/loaded.tsx";
import type { Action } from "../state/action.ts";
import { useParameter, useRegion } from "../state/app.ts";
import { pageHref } from "../state/links.ts";
import { useLive, useRegionAttention } from "../state/live.ts";
import type { Live } from "../state/store.ts";
import { nodeReason, nodeStatus } from "./nodes.tsx";

const stateOf = (node: Node) => ({ ...node, drain: node.drainStrategy !== null });

export function NodePage({ id }: { readonly id: string }) {
  const [region, attention, [tab]] = [useRegion(), useRegionAttention(), useParameter("tab")];
  const live = useLive("node.read", Node, { params: { id } });
  const allocations = useLive("node.allocations", Allocation, { params: { id }, query: { namespace: "*" } });
  const [node] = live.rows;
  const running = allocations.rows.filter(({ clientStatus }) => !hasEnded(clientStatus)).length;
  const crumbs = (
    <>
      <a href={pageHref("clients")}>Nodes</a>
      {attention && <a href={pageHref("clients", attention.region)}>{attention.region}</a>}
      <span>{shortId(id)}</span>
    </>
  );
  return (
    <Page
      title={node?.name ?? `Node ${shortId(id)}`}
      crumbs={crumbs}
      status={node && <Status word={nodeStatus(stateOf(node))} isPill />}
      actions={
        node && (
          <Actions
            of={
              node.drainStrategy
                ? [endDrain(node, region)]
                : [changeEligibility(node, region), drain(node, running, region)]
            }
          />
        )
      }
    >
      <RegionNotices regions={attention && attention.status !== "current" ? [attention] : live.regions} />
      <Loaded
        live={live}
        empty={
          <Panel>
            <Empty
              icon="chip"
              title="This region has no such node."
              advice="A node that is down is removed after some time."
            />
          </Panel>
        }
      >
        {(found) => (
          <>
            <Tabs
              tabs={[
                ["", "Overview"],
                ["attributes", "Attributes"],
              ]}
              current={tab}
              hrefOf={(each) => pageHref(`clients/${id}`, region, { tab: each })}
            />
            {tab === "attributes" ? (
              <Attributes node={found} live={live} />
            ) : (
              <Summary node={found} allocations={allocations} />
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Summary({ node, allocations }: { readonly node: Node; readonly allocations: Live<Allocation> }) {
  const [state, deadlineMs] = [stateOf(node), node.drainStrategy?.forceDeadlineMs ?? 0];
  const revision = allocations.rows.filter(
    ({ clientStatus, desiredStatus }) => desiredStatus === "run" && !hasEnded(clientStatus),
  ).length;
  const usage = useLive("nodes.list", NodeListStub, { query: { prefix: node.id, usage: true }, revision }).rows[0]
    ?.usage;
  const moments = (node.events ?? []).map(({ timestampMs, message, subsystem }) => ({
    timeMs: timestampMs,
    title: message,
    detail: subsystem,
  }));
  return (
    <>
      {nodeReason(state) && (
        <Notice tone={toneOf(nodeStatus(state))}>
          <p>
            {nodeReason(state)}{" "}
            {deadlineMs > 0 && (
              <>
                Any that remain will be stopped <Ago timeMs={deadlineMs} />.
              </>
            )}
          </p>
        </Notice>
      )}
      {outagesOf(node).map(({ system, cluster, reason, sinceMs }) => (
        <Notice key={system + cluster} tone="warn">
          <p>
            The node lost {system} cluster {cluster} <Ago timeMs={sinceMs} />. {sentence(reason)}
          </p>
        </Notice>
      ))}
      <Allocations live={allocations} of="node" />
      <div class="columns">
        <div class="stack">
          <Parts node={node} />
          <Panel title="Events">
            <Moments of={moments} />
          </Panel>
        </div>
        <Panel title="About">
          <Facts
            of={[
              ["CPU", usage && <Meter used={usage.usedCpuMhz} total={usage.cpuMhz} format={megahertzText} />],
              ["Memory", usage && <Meter used={usage.usedMemoryMb} total={usage.memoryMb} format={mebibytesText} />],
              ["ID", <code>{node.id}</code>],
              ["Address", node.httpAddr && <code>{node.httpAddr}</code>],
              ["Datacenter", node.datacenter],
              ["Pool", node.nodePool],
              ["Class", node.nodeClass],
              ["Version", node.attributes?.["drover.version"]],
              ["Volumes", Object.keys(node.hostVolumes ?? {}).join(", ")],
            ]}
          />
        </Panel>
      </div>
    </>
  );
}

/** Shows the drivers and the devices, each with the reason why it cannot be used. */
function Parts({ node: { drivers, nodeResources } }: { readonly node: Node }) {
  const ofDrivers = Object.entries(drivers ?? {}).map(([name, driver]) => ({
    ...driver,
    name,
    isAbsent: !driver.detected,
  }));
  const ofDevices = (nodeResources?.devices ?? []).flatMap(({ vendor, type, name, instances }) =>
    (instances ?? []).map((device) => ({ ...device, name: `${vendor}/${type}/${name} ${device.id}`, isAbsent: false })),
  );
  const panel = (
    title: string,
    rows: readonly { name: string; healthy: boolean; isAbsent: boolean; healthDescription: string }[],
  ) =>
    rows.length > 0 && (
      <Panel title={title}>
        <Table
          label={title}
          rows={rows.toSorted((left, right) => Number(left.isAbsent) - Number(right.isAbsent))}
          keyOf={({ name }) => name}
          columns={[
            {
              title: "Name",
              width: title === "Drivers" ? 12 : 36,
              cell: ({ name }) => <span class="name">{name}</span>,
            },
            {
              title: "Status",
              width: 14,
              cell: ({ healthy, isAbsent }) => (
                <Status word={isAbsent ? "not found" : healthy ? "healthy" : "unhealthy"} />
              ),
            },
            {
              title: "Reason",
              cell: ({ healthy, healthDescription }) =>
                !healthy && (
                  <p class="muted">
                    <Prose text={healthDescription} />
                  </p>
                ),
            },
          ]}
        />
      </Panel>
    );
  return (
    <>
      {panel("Devices", ofDevices)}
      {panel("Drivers", ofDrivers)}
    </>
  );
}

function Attributes({ node, live }: { readonly node: Node; readonly live: Live<Node> }) {
  const named = (prefix: string, values: Node["meta"]) =>
    Object.entries(values ?? {}).map(([name, value]) => ({ name: `${prefix}.${name}`, value }));
  const rows = useMemo(() => [...named("meta", node.meta), ...named("attr", node.attributes)], [node]);
  return (
    <List
      label="Attributes"
      live={live}
      rows={rows}
      keyOf={({ name }) => name}
      empty={<Empty title="The node has no attributes." />}
      columns={[
        { title: "Name", value: ({ name }) => name, cell: ({ name }) => <code>{name}</code> },
        { title: "Value", value: ({ value }) => value, cell: ({ value }) => <span title={value}>{value}</span> },
      ]}
    />
  );
}

function drain({ id, name }: Node, running: number, region: string): Action {
  return {
    label: "Drain",
    title: `Drain node ${name}`,
    endpoint: "node.drain",
    region,
    emphasis: "danger",
    fields: [
      {
        name: "deadline",
        label: "Deadline",
        type: "text",
        initial: "1h",
        help: "Allocations that have not moved by then are stopped.",
      },
      { name: "system", label: "Leave system jobs on the node", type: "checkbox" },
    ],
    effect: () =>
      `The node has ${counted(running, "allocation")}. It stops accepting new ones, and any that remain move to other nodes as the \`migrate\` blocks of their jobs allow.`,
    command: (values) => [
      "node drain",
      ["-enable", `-deadline=${values("deadline")}`, values("system") && "-ignore-system"],
      id,
    ],
    async run(values, call) {
      const Deadline = parseDuration(values("deadline"));
      if (typeof Deadline === "string" || Deadline <= 0)
        return err("invalid", "The deadline is not a duration.", { hint: "Enter a duration such as 30m or 1h." });
      return call({
        params: { id },
        body: { NodeID: id, DrainSpec: { Deadline, IgnoreSystemJobs: values("system") !== "" } },
      });
    },
    done: `Node ${name} is being drained.`,
  };
}

function endDrain({ id, name }: Node, region: string): Action {
  return {
    label: "End drain",
    title: `End the drain of node ${name}`,
    endpoint: "node.drain",
    region,
    effect: () => "The remaining allocations stay, and the node accepts new ones again.",
    command: () => ["node drain", ["-disable"], id],
    run: (_values, call) => call({ params: { id }, body: { NodeID: id, DrainSpec: null, MarkEligible: true } }),
    done: `The drain of node ${name} has ended.`,
  };
}

function changeEligibility({ id, name, schedulingEligibility }: Node, region: string): Action {
  const Eligibility = schedulingEligibility === "eligible" ? "ineligible" : "eligible";
  return {
    label: `Make ${Eligibility}`,
    title: `Make node ${name} ${Eligibility}`,
    endpoint: "node.eligibility",
    region,
    effect: () =>
      Eligibility === "eligible"
        ? "The node accepts new allocations again."
        : "The node accepts no new allocations. Those that it has keep running.",
    command: () => ["node eligibility", [Eligibility === "eligible" ? "-enable" : "-disable"], id],
    run: (_values, call) => call({ params: { id }, body: { NodeID: id, Eligibility } }),
    done: `Node ${name} is ${Eligibility}.`,
  };
}
