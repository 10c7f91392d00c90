import { failure, isUuid, ok, product } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findVolume, noVolume, typeFlag, typeOf } from "./find.ts";

export const command: Command = {
  path: ["volume", "delete"],
  summary: "Delete a volume",
  usage: "[options] <volume>",
  help: "Deletes a host volume that no allocation uses. Give its id, the beginning of its id, or its name.\nThe data of a created volume is destroyed. The data of a registered one stays on its node.",
  usesApi: true,
  flags: [
    { name: "force", type: "bool", help: "Forgets the volume even if its node is gone or its plugin fails." },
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
  if (type.value === "csi" || (type.value === "" && program === product.compatibleName)) {
    const hint = "this version has only host volumes; use -type host";
    return fail(
      context,
      "Could not find existing CSI volume to delete: ",
      failure("not_found", noVolume(wanted), { hint }),
    );
  }
  const isExact = isUuid(wanted) && context.namespace !== "*";
  const volume = isExact ? ok({ id: wanted, namespace: undefined }) : await findVolume(context, wanted);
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
