import { failure } from "#core/base";
import { NodeListStub } from "#core/model";
import { encodeJson } from "#core/wire";
import { regionNotes } from "#cli/render";
import {
  type Context,
  fail,
  inRegion,
  nextPageHint,
  pageQuery,
  readAllRegions,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { noSuchNode } from "./find.ts";
import { nodeTable } from "./table.ts";

export async function listInAllRegions(context: Context): Promise<number> {
  const { flags, io } = context;
  const query = { ...pageQuery(context), os: flags.bool("os") || undefined };
  const nodes = await readAllRegions(context, "nodes.list", NodeListStub, { query });
  if (!nodes.ok) return fail(context, "Error querying node status: ", nodes.failure);
  const { response, rows, regions } = nodes.value;
  if (wantsFormatted(context)) return showFormatted(context, response.body);
  if (flags.bool("quiet")) {
    io.out(rows.map(({ id }) => `${id}\n`).join(""));
    io.err(regionNotes(regions));
    return 0;
  }
  io.out(`${rows.length === 0 ? "No nodes registered" : await nodeTable(context, rows)}\n${regionNotes(regions)}`);
  nextPageHint(context, response, "node status");
  return 0;
}

/**
 * Finds the region of a node, and calls `show` there. If that region is unreachable, it shows the node's last known
 * row.
 */
export async function showInAnyRegion(
  context: Context,
  wanted: string,
  show: (context: Context, id: string) => Promise<number>,
): Promise<number> {
  const nodes = await readAllRegions(context, "nodes.list", NodeListStub);
  if (!nodes.ok) return fail(context, "Error querying node info: ", nodes.failure);
  const notes = regionNotes(nodes.value.regions).trimEnd();
  const matching = nodes.value.rows.filter(({ id, name }) => name === wanted || id.startsWith(wanted));
  const [node, other] = matching;
  if (!node) return fail(context, "", failure("not_found", noSuchNode(wanted) + notes));
  if (!other && !node.isLastKnown) return show(inRegion(context, node.region), node.id);
  const table = `${await nodeTable(context, matching)}\n${notes}`.trimEnd();
  if (other) return fail(context, "", failure("invalid", `Several nodes match this name or id prefix\n\n${table}`));
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(NodeListStub, node));
  context.io.out(`${table}\n`);
  return 0;
}
