import { Allocation, type NodeListStub } from "#core/model";
import { columns, idShower, type Located, regionCell, regionHeader } from "#cli/render";
import { type Context, inRegion } from "#cli/shell";

/** Formats nodes as a table. The options of the command decide which columns it has. */
export async function nodeTable(context: Context, nodes: readonly (NodeListStub & Located)[]): Promise<string> {
  const { flags } = context;
  const verbose = flags.bool("verbose");
  const show = idShower(verbose);
  const [withOs, withAllocs] = [flags.bool("os"), flags.bool("allocs")];
  const optional = <T>(wanted: boolean, cells: readonly T[]): readonly T[] => (wanted ? cells : []);
  const header = [
    ...regionHeader(nodes),
    "ID",
    "Node Pool",
    "DC",
    "Name",
    "Class",
    ...optional(verbose, ["Address", "Version"]),
    ...optional(withOs, ["OS"]),
    "Drain",
    "Eligibility",
    "Status",
    ...optional(withAllocs, ["Running Allocs"]),
  ];
  const rows: (string | number | boolean)[][] = [];
  for (const node of nodes) {
    const running = withAllocs ? await runningOn(context, node) : 0;
    const {
      nodePool,
      datacenter,
      name,
      nodeClass,
      address,
      version,
      attributes,
      drain,
      schedulingEligibility,
      status,
    } = node;
    const last = [drain, schedulingEligibility, status, ...optional(withAllocs, [running])];
    rows.push([
      ...regionCell(node),
      show(node.id),
      nodePool,
      datacenter,
      name,
      nodeClass,
      ...optional(verbose, [address, version]),
      ...optional(withOs, [attributes?.["os.name"] ?? ""]),
      ...last,
    ]);
  }
  return columns([header, ...rows]);
}

async function runningOn(
  context: Context,
  { id, region, isLastKnown }: NodeListStub & Located,
): Promise<number | string> {
  if (isLastKnown) return "-";
  const { api } = inRegion(context, region ?? context.api.region);
  const allocs = await api.list("node.allocations", Allocation, { params: { id } });
  return allocs.ok ? allocs.value.filter((alloc) => alloc.clientStatus === "running").length : 0;
}
