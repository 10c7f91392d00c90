/** The parts that the commands for CSI volumes share. */
import { CSI_SECRETS_HEADER } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { CSIPluginListStub, type CSISnapshot, CSIVolListStub } from "#core/model";
import { columns, sizeText, timestamp } from "#cli/render";
import type { Context, Flag } from "#cli/shell";
import { noVolume } from "./find.ts";

export const secretFlag: Flag = {
  name: "secret",
  type: "list",
  value: "key=value",
  help: "Passes a secret to the CSI plugin. It may be repeated.",
};
export const verboseFlag: Flag = {
  name: "verbose",
  type: "bool",
  help: "Has no effect, because ids are always shown in full.",
};

/** Reads the values of a flag that have the form `key=value`. The error does not repeat them, because they may be secret. */
export function pairsOf({ flags }: Context, flag: string): Result<Record<string, string>> {
  const pairs = flags.list(flag);
  if (pairs.some((pair) => pair.indexOf("=") < 1))
    return err("invalid", `The value of -${flag} must have the form key=value`);
  return ok(
    Object.fromEntries(pairs.map((pair) => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)])),
  );
}

export function secretHeaders(context: Context): Result<Record<string, string>> {
  const checked = pairsOf(context, "secret");
  if (!checked.ok) return checked;
  const pairs = context.flags.list("secret");
  if (pairs.some((pair) => /[^ -~]|,/.test(pair)))
    return err("invalid", "This command sends secrets in a header, so they must be printable ASCII without commas", {
      hint: "put other secrets into the `secrets` block of the volume",
    });
  return ok(pairs.length === 0 ? {} : { [CSI_SECRETS_HEADER]: pairs.join(",") });
}

/** Finds the CSI volume with this id, or else the only one whose id begins with it. */
export async function findCsiVolume({ api, program }: Context, wanted: string): Promise<Result<CSIVolListStub>> {
  const found = await api.list("volumes.list", CSIVolListStub, { query: { type: "csi", prefix: wanted } });
  if (!found.ok) return found;
  const exact = found.value.filter(({ id }) => id === wanted);
  const [first, second] = exact.length > 0 ? exact : found.value;
  if (!first || wanted === "")
    return err("not_found", noVolume(wanted), {
      hint: `\`${program} volume status -namespace '*'\` lists all volumes`,
    });
  if (!second) return ok(first);
  return err("invalid", `Prefix matched multiple volumes\n\n${csiVolumeTable(found.value)}`, {
    hint: "give the whole id, and the namespace",
  });
}

/** Finds the plugin with this id, or else the only one whose id begins with it. */
export async function findPluginId({ api, program }: Context, wanted: string): Promise<Result<string>> {
  const found = await api.list("plugins.list", CSIPluginListStub, { query: { type: "csi", prefix: wanted } });
  if (!found.ok) return found;
  const ids = found.value.map(({ id }) => id);
  const [first] = ids;
  // The misspelling "plugins(s)" is that of Nomad's command, whose output scripts may match.
  if (first === undefined)
    return err("not_found", `No plugins(s) with prefix or ID ${JSON.stringify(wanted)} found`, {
      hint: `\`${program} plugin status\` lists the plugins`,
    });
  return first === wanted || ids.length === 1
    ? ok(first)
    : err("invalid", `Prefix matched multiple plugins: ${ids.join(", ")}`, { hint: "name one of them" });
}

export function csiVolumeTable(volumes: readonly CSIVolListStub[]): string {
  const rows = volumes.map(({ id, name, namespace, pluginId, schedulable, accessMode }) => [
    id,
    name,
    namespace,
    pluginId,
    schedulable,
    accessMode,
  ]);
  return columns([["ID", "Name", "Namespace", "Plugin ID", "Schedulable", "Access Mode"], ...rows]);
}

export function snapshotTable(snapshots: readonly CSISnapshot[]): string {
  const rows = snapshots.map((each) => [
    each.id,
    each.externalSourceVolumeId,
    sizeText(each.sizeBytes),
    timestamp(each.createTime * 1000),
    each.isReady,
  ]);
  return columns([["Snapshot ID", "Volume ID", "Size", "Create Time", "Ready?"], ...rows]);
}
