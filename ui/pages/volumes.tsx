import { CSIPluginListStub, CSIVolListStub, HostVolumeStub } from "#core/model";
import { Empty, Name, Page } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { bytesText, counted, IdLink } from "../design/text.tsx";
import { List, RegionChoice } from "../parts/loaded.tsx";
import { useApp, useRegion } from "../state/app.ts";
import { nodeHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

const hostReasons = new Map([
  ["pending", "Its node has not reported it yet."],
  ["unavailable", "Its node is down, or no longer has it."],
]);

export function VolumesPage() {
  const { session } = useApp();
  return (
    <Page title="Volumes" actions={<RegionChoice />}>
      <HostVolumes />
      <CsiVolumes />
      {session.may("plugins.list") && <Plugins />}
    </Page>
  );
}

function HostVolumes() {
  const [region, live] = [
    useRegion(),
    useLive("volumes.list", HostVolumeStub, { query: { type: "host", namespace: "*" } }),
  ];
  return (
    <List
      label="Host volumes"
      live={live}
      rows={live.rows}
      keyOf={({ id }) => id}
      empty={
        <Empty icon="disk" title="There are no host volumes." advice="`drover volume create` makes one on a node." />
      }
      columns={[
        {
          title: "Volume",
          value: ({ name, id }) => `${name} ${id}`,
          cell: ({ name, namespace }) => <Name name={name} tag={namespace !== "default" && namespace} />,
        },
        { title: "Status", width: 14, value: ({ state }) => state, cell: ({ state }) => <Status word={state} /> },
        { title: "Reason", cell: ({ state }) => <span class="muted">{hostReasons.get(state)}</span> },
        { title: "Plugin", width: 14, value: ({ pluginId }) => pluginId },
        {
          title: "Node",
          width: 11,
          value: ({ nodeId }) => nodeId,
          cell: ({ nodeId }) => nodeId && <IdLink id={nodeId} href={nodeHref(nodeId, region)} />,
        },
        {
          title: "Capacity",
          width: 11,
          isRight: true,
          cell: ({ capacityBytes }) => capacityBytes > 0 && bytesText(capacityBytes),
        },
      ]}
    />
  );
}

function pluginTrouble(plugin: CSIPluginListStub): string {
  if (plugin.controllerRequired && plugin.controllersHealthy === 0) return "No controller of the plugin is healthy.";
  if (plugin.nodesHealthy === 0) return "The plugin is not healthy on any node.";
  const missing = plugin.nodesExpected - plugin.nodesHealthy + plugin.controllersExpected - plugin.controllersHealthy;
  return missing > 0
    ? `${counted(missing, "instance")} of the plugin ${missing === 1 ? "is" : "are"} not healthy.`
    : "";
}

function CsiVolumes() {
  const live = useLive("volumes.list", CSIVolListStub, { query: { type: "csi", namespace: "*" } });
  return (
    <List
      label="CSI volumes"
      parameter="csi"
      live={live}
      rows={live.rows}
      keyOf={({ namespace, id }) => `${namespace} ${id}`}
      empty={
        <Empty
          icon="disk"
          title="There are no CSI volumes."
          advice="Run a CSI plugin as a job, and then use `drover volume create` or `drover volume register`."
        />
      }
      columns={[
        {
          title: "Volume",
          value: ({ id }) => id,
          cell: ({ id, namespace }) => <Name name={id} tag={namespace !== "default" && namespace} />,
        },
        {
          title: "Status",
          width: 14,
          cell: ({ schedulable }) => <Status word={schedulable ? "ready" : "unavailable"} />,
        },
        {
          title: "Reason",
          cell: (row) => (
            <span class="muted">{!row.schedulable && (pluginTrouble(row) || "It accepts no new claims.")}</span>
          ),
        },
        { title: "Plugin", width: 14, value: ({ pluginId }) => pluginId },
        { title: "Readers", width: 11, isRight: true, value: ({ currentReaders }) => currentReaders },
        { title: "Writers", width: 11, isRight: true, value: ({ currentWriters }) => currentWriters },
      ]}
    />
  );
}

function Plugins() {
  const live = useLive("plugins.list", CSIPluginListStub, { query: { type: "csi" } });
  return live.rows.length === 0 ? null : (
    <List
      label="CSI plugins"
      parameter="plugin"
      live={live}
      rows={live.rows}
      keyOf={({ id }) => id}
      empty={null}
      columns={[
        {
          title: "Plugin",
          value: ({ id }) => id,
          cell: ({ id, provider }) => <Name name={id} tag={provider} />,
        },
        { title: "Status", width: 14, cell: (row) => <Status word={pluginTrouble(row) ? "unhealthy" : "healthy"} /> },
        { title: "Reason", cell: (row) => <span class="muted">{pluginTrouble(row)}</span> },
        {
          title: "Controllers",
          width: 12,
          isRight: true,
          cell: (row) =>
            row.controllerRequired ? `${row.controllersHealthy} of ${row.controllersExpected}` : "not needed",
        },
        { title: "Nodes", width: 11, isRight: true, cell: (row) => `${row.nodesHealthy} of ${row.nodesExpected}` },
      ]}
    />
  );
}
