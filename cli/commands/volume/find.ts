import { err, ok, type Result } from "#core/base";
import { HostVolumeStub } from "#core/model";
import { columns, idShower } from "#cli/render";
import type { Context, Flag } from "#cli/shell";

export const typeFlag: Flag = {
  name: "type",
  type: "text",
  value: "type",
  help: "The type of volume: host or csi.",
};

/** Returns the value of `-type`, or an empty string if there is none. */
export function typeOf({ flags }: Context): Result<"" | "host" | "csi"> {
  const type = flags.text("type") ?? "";
  if (type === "" || type === "host" || type === "csi") return ok(type);
  return err("invalid", `No such volume type ${JSON.stringify(type)}`, { hint: "use -type host or -type csi" });
}

export function noVolume(wanted: string): string {
  return `no volumes with prefix or ID ${JSON.stringify(wanted)} found`;
}

/** Finds the only volume named `wanted`, or else the only one whose id begins with `wanted`. */
export async function findVolume({ api, program }: Context, wanted: string): Promise<Result<HostVolumeStub>> {
  const list = (query: Readonly<Record<string, string>>) =>
    api.list("volumes.list", HostVolumeStub, { query: { type: "host", ...query } });
  const named = await list({ filter: `Name == ${JSON.stringify(wanted)}` });
  const found = !named.ok || named.value.length > 0 || wanted === "" ? named : await list({ prefix: wanted });
  if (!found.ok) return found;
  const [first, second] = found.value;
  if (!first)
    return err("not_found", noVolume(wanted), {
      hint: `\`${program} volume status -namespace '*'\` lists all volumes`,
    });
  if (!second) return ok(first);
  return err("invalid", `Prefix matched multiple volumes\n\n${volumeTable(found.value, false)}`, {
    hint: "give the id of one of them",
  });
}

export function volumeTable(volumes: readonly HostVolumeStub[], verbose: boolean): string {
  const show = idShower(verbose);
  const rows = volumes.map(({ id, name, namespace, pluginId, nodeId, nodePool, state }) => [
    show(id),
    name,
    namespace,
    pluginId,
    show(nodeId),
    nodePool,
    state,
  ]);
  return columns([["ID", "Name", "Namespace", "Plugin ID", "Node ID", "Node Pool", "State"], ...rows]);
}
