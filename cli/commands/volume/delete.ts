import { failure, isUuid, ok, product, shortId } from "#core/base";
import { type Command, confirmPrefix, type Context, fail, failUsage } from "#cli/shell";
import { findCsiVolume, secretFlag, secretHeaders } from "./csi.ts";
import { findVolume, typeFlag, typeOf } from "./find.ts";

export const command: Command = {
  path: ["volume", "delete"],
  summary: "Delete a volume",
  usage: "[options] <volume>",
  help: "Deletes a volume that no allocation uses. Give its id. For a host volume, its name or the first eight characters of its id are enough.\nThe data of a CSI volume or a created host volume is destroyed. That of a registered host volume stays on its node.",
  usesApi: true,
  flags: [
    { name: "force", type: "bool", help: "Forgets a host volume even if its node is gone or its plugin fails." },
    secretFlag,
    typeFlag,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io, program } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <volume>");
  const type = typeOf(context);
  if (!type.ok) return fail(context, "", type.failure);
  // In Nomad's command, the type defaults to CSI. Drover keeps that default when it is invoked as `nomad`, so that a
  // script that means a CSI volume cannot destroy a host volume.
  if (type.value === "csi" || (type.value === "" && program === product.compatibleName))
    return deleteCsi(context, wanted);
  if (type.value === "") {
    const csi = await findCsiVolume(context, wanted);
    if (csi.ok && csi.value.id === wanted) {
      if (!(await findVolume(context, wanted)).ok) return deleteCsi(context, wanted);
      return fail(
        context,
        "",
        failure("invalid", `${JSON.stringify(wanted)} names both a host volume and a CSI volume`, {
          hint: "choose one with -type",
        }),
      );
    }
  }
  const isExact = isUuid(wanted) && context.namespace !== "*";
  const volume = isExact ? ok({ id: wanted, namespace: undefined }) : await findToDelete(context, wanted);
  if (!volume.ok) return fail(context, "Could not find existing host volume to delete: ", volume.failure);
  const { id, namespace } = volume.value;
  const answer = await api.call("volume.delete", {
    params: { id },
    query: { namespace, force: flags.bool("force") || undefined },
  });
  if (!answer.ok) return fail(context, "Error deleting volume: ", answer.failure);
  io.out(`Successfully deleted volume ${JSON.stringify(id)}!\n`);
  return 0;
}

/** A short name, such as `db`, can also be the beginning of the id of another volume. */
async function findToDelete(context: Context, wanted: string): ReturnType<typeof findVolume> {
  const found = await findVolume(context, wanted);
  const isClear = found.ok && (found.value.name === wanted || wanted.startsWith(shortId(found.value.id)));
  return isClear ? found : confirmPrefix(context, "volume", wanted, found);
}

async function deleteCsi(context: Context, wanted: string): Promise<number> {
  const volume = await findCsiVolume(context, wanted);
  if (!volume.ok) return fail(context, "Could not find existing CSI volume to delete: ", volume.failure);
  const [{ id, namespace }, headers] = [volume.value, secretHeaders(context)];
  // People choose these ids, so one is often the beginning of another. Deleting `db` twice must not destroy `db-prod`.
  if (id !== wanted)
    return fail(
      context,
      "Could not find existing CSI volume to delete: ",
      failure("not_found", `no volume has the id ${JSON.stringify(wanted)}`, {
        hint: `to destroy ${JSON.stringify(id)}, give its whole id`,
      }),
    );
  const answer = headers.ok
    ? await context.api.call("csi.delete", { params: { id }, query: { namespace }, headers: headers.value })
    : headers;
  if (!answer.ok) return fail(context, "Error deleting volume: ", answer.failure);
  context.io.out(`Successfully deleted volume ${JSON.stringify(id)}!\n`);
  return 0;
}
