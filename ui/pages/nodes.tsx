import { useMemo, useRef, useState } from "preact/hooks";
import { ALL_REGIONS } from "#core/api";
import { NodeListStub } from "#core/model";
import { Meter } from "../design/figures.tsx";
import { useWidth } from "../design/hooks.ts";
import { Empty, Page, Tag } from "../design/layout.tsx";
import { Status, toneOf } from "../design/status.tsx";
import { counted, sentence } from "../design/text.tsx";
import { List, RegionChoice } from "../parts/loaded.tsx";
import { useApp, useRegion } from "../state/app.ts";
import { nodeHref } from "../state/links.ts";
import { type Placed, placedRows, useLive } from "../state/live.ts";

/** Further groups are merged into one, so that many small pools do not push the table off the page. */
const GROUPS_MAX = 24;
const LOAD_STEPS = 5;
const GAP = 2;

type Row = Placed<NodeListStub>;
type NodeState = Pick<NodeListStub, "status" | "drain" | "schedulingEligibility" | "statusDescription">;

export function nodeStatus({ status, drain, schedulingEligibility }: NodeState): string {
  if (status !== "ready") return status;
  return drain ? "draining" : schedulingEligibility === "eligible" ? "ready" : "ineligible";
}

const reasons = new Map([
  ["down", "It has missed its heartbeats, so its allocations count as lost."],
  ["disconnected", "It has missed its heartbeats, but its allocations may still run."],
  ["initializing", "Its agent is still starting."],
  ["draining", "Its allocations are moving to other nodes."],
  ["ineligible", "It accepts no new allocations."],
]);

export function nodeReason(node: NodeState): string {
  return (node.status !== "ready" && sentence(node.statusDescription)) || (reasons.get(nodeStatus(node)) ?? "");
}

/** Returns the reserved share of the resource that is scarcest on a node. */
function loadOf({ usage }: NodeListStub): number {
  return usage ? Math.max(usage.usedCpuMhz / usage.cpuMhz || 0, usage.usedMemoryMb / usage.memoryMb || 0) : 0;
}

export function NodesPage() {
  const region = useRegion();
  const all = useLive("nodes.list", NodeListStub, { region: ALL_REGIONS, query: { usage: true } });
  const live = useMemo(
    () => ({ ...all, regions: all.regions.filter((each) => ["", each.region].includes(region)) }),
    [all, region],
  );
  const rows = useMemo(() => inOrder(placedRows(live, (nodes) => nodes)), [live]);
  return (
    <Page title="Nodes" actions={<RegionChoice offersAll />}>
      <List
        label="All nodes"
        live={live}
        rows={rows}
        keyOf={({ row }) => row.id}
        preview={(matching) => <Topology rows={matching} />}
        empty={
          <Empty
            icon="chip"
            title="There are no nodes."
            advice="Start an agent with `client { enabled = true }` and the addresses of the servers."
          />
        }
        columns={[
          {
            title: "Node",
            width: 20,
            value: ({ row }) => `${row.name} ${row.id}`,
            cell: ({ row, region: own }) => (
              <a class="name" href={nodeHref(row.id, own)}>
                {row.name}
              </a>
            ),
          },
          { title: "Place", width: 22, value: placeOf },
          {
            title: "Status",
            width: 14,
            value: ({ row }) => nodeStatus(row),
            cell: ({ row }) => <Status word={nodeStatus(row)} />,
          },
          {
            title: "Reason",
            cell: ({ row, isOld }) => (
              <span class="muted">{isOld ? "This is the last known state." : nodeReason(row)}</span>
            ),
          },
          { title: "Allocations", width: 10, isRight: true, value: ({ row }) => row.usage?.allocations ?? "" },
          {
            title: "CPU",
            width: 14,
            cell: ({ row: { usage } }) => usage && <Meter used={usage.usedCpuMhz} total={usage.cpuMhz} />,
          },
          {
            title: "Memory",
            width: 15,
            cell: ({ row: { usage } }) => usage && <Meter used={usage.usedMemoryMb} total={usage.memoryMb} />,
          },
        ]}
      />
    </Page>
  );
}

/** Puts nodes with trouble first. The others keep their places when their load changes. */
function inOrder(rows: Row[]): Row[] {
  const names = new Intl.Collator("en", { numeric: true });
  const rank = ({ row }: Row): number => ["bad", "warn", "busy", "good"].indexOf(toneOf(nodeStatus(row)));
  return rows.sort((left, right) => rank(left) - rank(right) || names.compare(left.row.name, right.row.name));
}

function placeOf({ region, row: { datacenter, nodePool } }: Row): string {
  return `${region} / ${datacenter}${nodePool === "default" ? "" : ` / ${nodePool}`}`;
}

/** Draws each node as a square, grouped by region, datacenter and pool. The table below has the same information. */
function Topology({ rows }: { readonly rows: readonly Row[] }) {
  const [pointed, point] = useState<Row>();
  const groups = useMemo(() => {
    const all = [...Map.groupBy(rows, placeOf)].sort(([left], [right]) => left.localeCompare(right));
    const rest = all.slice(GROUPS_MAX).flatMap(([, nodes]) => nodes);
    return rest.length === 0 ? all : [...all.slice(0, GROUPS_MAX), ["Other places", inOrder(rest)] as const];
  }, [rows]);
  const size = rows.length > 1500 ? 10 : rows.length > 200 ? 16 : 28;
  return (
    <div class="stack padded">
      <div class="cards">
        {groups.map(([place, nodes]) => (
          <Squares key={place} {...{ place, nodes, size, pointed, point }} />
        ))}
      </div>
      <p class="muted small">
        {pointed ? (
          <>
            <strong>{pointed.row.name}</strong> is {nodeStatus(pointed.row)} and {Math.round(100 * loadOf(pointed.row))}{" "}
            % reserved. {nodeReason(pointed.row)}
          </>
        ) : (
          "Each square is a node. The stronger its colour, the more of it is reserved. A cross marks a node that is down, and a dash one that takes no allocations."
        )}
      </p>
    </div>
  );
}

interface SquaresProps {
  readonly place: string;
  readonly nodes: readonly Row[];
  readonly size: number;
  readonly pointed: Row | undefined;
  readonly point: (row: Row | undefined) => void;
}

function Squares({ place, nodes, size, pointed, point }: SquaresProps) {
  const [{ router }, frame] = [useApp(), useRef<HTMLDivElement>(null)];
  const columns = Math.max(1, Math.floor(useWidth(frame) / size));
  const cornerOf = (at: number): string => `M${(at % columns) * size + 1} ${Math.floor(at / columns) * size + 1}`;
  const side = size - GAP;
  const square = `h${side}v${side}h${-side}z`;
  const paths = useMemo(() => pathsOf(nodes, cornerOf, square, side), [nodes, columns, size]);
  const nodeAt = ({ offsetX, offsetY }: MouseEvent): Row | undefined =>
    nodes[Math.floor(offsetY / size) * columns + Math.floor(offsetX / size)];
  const open = (node: Row | undefined): void => node && router.go(nodeHref(node.row.id, node.region));
  const troubled = nodes.filter(({ row }) => nodeStatus(row) !== "ready").length;
  const at = pointed ? nodes.indexOf(pointed) : -1;
  return (
    <div ref={frame} class="stack tight">
      <div class="row">
        <h3>{place}</h3>
        <span class="muted">{counted(nodes.length, "node")}</span>
        <Tag>{troubled > 0 && `${troubled} not ready`}</Tag>
      </div>
      <svg
        class="topology"
        aria-hidden="true"
        width={columns * size}
        height={Math.ceil(nodes.length / columns) * size}
        onMouseMove={(event) => point(nodeAt(event))}
        onMouseLeave={() => point(undefined)}
        onClick={(event) => open(nodeAt(event))}
      >
        {paths}
        {at >= 0 && <path class="pointed" d={cornerOf(at) + square} />}
      </svg>
    </div>
  );
}

/** All squares with the same look form one path, so that 5,000 nodes need only a few elements. */
function pathsOf(nodes: readonly Row[], cornerOf: (at: number) => string, square: string, side: number) {
  const [outlines, third] = [new Map<string | number, string>(), side / 3];
  let marks = "";
  for (const [at, { row }] of nodes.entries()) {
    const tone = toneOf(nodeStatus(row));
    const look =
      tone === "good" ? Math.min(LOAD_STEPS, Math.ceil(loadOf(row) * LOAD_STEPS)) : tone === "bad" ? "bad" : "warn";
    outlines.set(look, (outlines.get(look) ?? "") + cornerOf(at) + square);
    if (look === "bad")
      marks += `${cornerOf(at)}m${third - 1} ${third - 1}l${third + 2} ${third + 2}m0 ${-third - 2}l${-third - 2} ${third + 2}`;
    if (look === "warn") marks += `${cornerOf(at)}m${third - 1} ${side / 2}h${third + 2}`;
  }
  const squares = [...outlines].map(([look, outline]) =>
    typeof look === "string" ? (
      <path key={look} class={look} d={outline} />
    ) : (
      <path key={look} class="load" opacity={0.2 + (0.8 * look) / LOAD_STEPS} d={outline} />
    ),
  );
  return [...squares, <path key="marks" class="mark" d={marks} />];
}
