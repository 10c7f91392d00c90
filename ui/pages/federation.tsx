/** Shows the servers, the regions, and the replication between them. */
import { AgentMember, type RegionReplication, ReplicationStatus } from "#core/model";
import { bool, int, list, ref, struct, text } from "#core/schema";
import { Meter } from "../design/figures.tsx";
import { Empty, Name, Page, Panel } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Table } from "../design/table.tsx";
import { addressText, counted, durationText, numberText, Prose, sentence } from "../design/text.tsx";
import { List, Loaded } from "../parts/loaded.tsx";
import { useApp } from "../state/app.ts";
import { pageHref } from "../state/links.ts";
import { useAttention, useEachLive, useLive } from "../state/live.ts";
import { RegionState } from "./overview.tsx";

const Members = struct("Members", {
  members: list(
    1,
    ref.of(() => AgentMember),
  ),
});
const ServerHealth = struct("ServerHealth", {
  name: text(1),
  leader: bool(2),
  voter: bool(3),
  healthy: bool(4),
  lastContact: text(5),
  lastIndex: int(6),
});
const Health = struct("Health", {
  failureTolerance: int(1),
  servers: list(
    2,
    ref.of(() => ServerHealth),
  ),
});

const memberReasons = new Map([
  ["failed", "It does not answer the other servers."],
  ["leaving", "It has announced that it is leaving."],
  ["left", "It has left the cluster."],
]);

export function ServersPage() {
  const [{ session }, attention] = [useApp(), useAttention()];
  const live = useLive("agent.members", Members, { region: "", mode: "periodic" });
  const regions = attention.regions.filter(({ status }) => status === "current" && session.may("autopilot.health"));
  const healths = useEachLive(
    "autopilot.health",
    Health,
    regions.map(({ region }) => ({ region, mode: "periodic" })),
  );
  const healthOf = new Map(
    healths.flatMap(({ rows }) => rows[0]?.servers ?? []).map((server) => [server.name, server]),
  );
  const rows = (live.rows[0]?.members ?? []).map((member) => {
    const health = healthOf.get(member.name);
    const lags = member.status === "alive" && health?.healthy === false;
    const reason = lags
      ? `Its log lags, or the leader has not heard from it for too long (${health.lastContact}).`
      : memberReasons.get(member.status);
    return { ...member, health, reason, status: lags ? "unhealthy" : member.status };
  });
  const tolerances = regions.flatMap(({ region }, at) =>
    (healths[at]?.rows ?? []).map(({ failureTolerance }) => `${counted(failureTolerance, "server")} in ${region}`),
  );
  return (
    <Page
      title="Servers"
      summary={tolerances.length > 0 && `Failures that each region can tolerate: ${tolerances.join(", ")}.`}
    >
      <List
        label="All servers"
        live={live}
        rows={rows}
        keyOf={({ name }) => name}
        empty={<Empty icon="server" title="The agent knows no servers." />}
        columns={[
          {
            title: "Server",
            width: 26,
            value: ({ name }) => name,
            cell: ({ name, health }) => (
              <Name name={name} tag={health?.leader ? "leader" : health?.voter === false && "no vote"} />
            ),
          },
          { title: "Place", width: 16, value: ({ tags }) => `${tags?.["region"]} / ${tags?.["dc"]}` },
          { title: "Status", width: 13, value: ({ status }) => status, cell: ({ status }) => <Status word={status} /> },
          { title: "Reason", cell: ({ reason }) => <span class="muted">{reason}</span> },
          { title: "Address", width: 22, cell: ({ addr, port }) => <code>{addressText(addr, port)}</code> },
          {
            title: "Log index",
            width: 11,
            isRight: true,
            cell: ({ health }) => health && numberText(health.lastIndex),
          },
        ]}
      />
    </Page>
  );
}

export function RegionsPage() {
  const [{ homeRegion }, attention] = [useApp(), useAttention()];
  const failure = attention.regions.length === 0 ? attention.failure : undefined;
  const views = { ...attention, regions: [], rows: attention.regions, failure };
  return (
    <Page title="Regions" summary="A region that is cut off from the others keeps working by itself.">
      <Panel title="All regions">
        <Loaded live={views} empty={null}>
          {() => (
            <Table
              label="All regions"
              rows={attention.regions.map((view) => ({
                view,
                jobs: view.rows[0]?.jobTotals,
                nodes: view.rows[0]?.nodeTotals,
              }))}
              keyOf={({ view }) => view.region}
              columns={[
                {
                  title: "Region",
                  width: 20,
                  cell: ({ view }) => <Name name={view.region} tag={view.region === homeRegion && "this agent"} />,
                },
                { title: "Status", width: 22, cell: ({ view }) => <RegionState view={view} /> },
                {
                  title: "Reason",
                  cell: ({ view }) => (
                    <p class="muted">
                      <Prose text={sentence(view.error)} />
                    </p>
                  ),
                },
                {
                  title: "Jobs",
                  width: 9,
                  cell: ({ view, jobs }) =>
                    jobs && <a href={pageHref("jobs", view.region)}>{counted(jobs.jobs, "job")}</a>,
                },
                {
                  title: "Nodes",
                  width: 15,
                  cell: ({ view, nodes }) =>
                    nodes && (
                      <a href={pageHref("clients", view.region)}>
                        {nodes.ready} of {nodes.nodes} ready
                      </a>
                    ),
                },
                {
                  title: "CPU",
                  width: 14,
                  cell: ({ nodes }) => nodes && <Meter used={nodes.usedCpuMhz} total={nodes.cpuMhz} />,
                },
                {
                  title: "Memory",
                  width: 15,
                  cell: ({ nodes }) => nodes && <Meter used={nodes.usedMemoryMb} total={nodes.memoryMb} />,
                },
              ]}
            />
          )}
        </Loaded>
      </Panel>
    </Page>
  );
}

const replicationReasons = new Map([
  ["behind", "It is still copying changes."],
  ["stalled", "It has stopped copying changes."],
  ["unreachable", "The authority has not heard from it."],
  ["independent", "It keeps its own rules."],
]);

export function ReplicationPage() {
  const live = useLive("replication.status", ReplicationStatus, { region: "", mode: "periodic" });
  const [status] = live.rows;
  const shown = (durationNs: RegionReplication["lagNs"]): string =>
    durationNs === null ? "" : durationText(durationNs / 1e6);
  return (
    <Page
      title="Replication"
      summary={
        status &&
        `Region ${status.authoritativeRegion} changes the shared rules, such as policies, global tokens and namespaces. The other regions copy them.`
      }
    >
      <List
        label="Copies of the rules"
        live={live}
        rows={status?.regions ?? []}
        keyOf={({ region }) => region}
        empty={<Empty icon="copy" title="No other region shares the rules." />}
        columns={[
          {
            title: "Region",
            width: 20,
            value: ({ region }) => region,
            cell: ({ region }) => <span class="name">{region}</span>,
          },
          { title: "Status", width: 15, value: (row) => row.status, cell: (row) => <Status word={row.status} /> },
          {
            title: "Reason",
            cell: (row) => (
              <p class="muted">
                <Prose text={sentence(row.problem) || (replicationReasons.get(row.status) ?? "")} />
              </p>
            ),
          },
          { title: "Missing changes", width: 14, isRight: true, cell: ({ pendingChanges }) => pendingChanges },
          { title: "Lag", width: 8, isRight: true, cell: ({ lagNs }) => shown(lagNs) },
          {
            title: "Last contact",
            width: 12,
            isRight: true,
            cell: ({ lastContactNs }) => lastContactNs !== null && `${shown(lastContactNs)} ago`,
          },
        ]}
      />
    </Page>
  );
}
