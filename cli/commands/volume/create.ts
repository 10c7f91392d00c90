import { failure, product, shortId } from "#core/base";
import { HostVolume } from "#core/model";
import { idShower, timestamp } from "#cli/render";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { sendFlags, sendVolume } from "./send.ts";

const READY_WITHIN_MS = 60_000;

export const command: Command = {
  path: ["volume", "create"],
  summary: "Create an external volume",
  usage: "[options] <input>",
  help: "Chooses a node, creates a host volume there with a plugin, and waits until jobs can use it.\nA CSI volume is created by its controller. To expand one, run the command again with a larger capacity_min.\nThe input is a file, or - for the standard input. `volume init` writes an example.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Does not wait until the volume is ready." },
    ...sendFlags,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, program } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <input>");
  const sent = await sendVolume(context, path, "create");
  if (!sent.ok) return fail(context, "", sent.failure);
  const { type, volume, isUpdate } = sent.value;
  if (type === "csi") {
    // Nomad's command says "Created" in both cases, and scripts may match that.
    const verb = isUpdate && program !== product.compatibleName ? "Updated" : "Created";
    io.out(`${verb} external volume ${volume.externalId} with ID ${volume.id}\n`);
    return 0;
  }
  const { name, id } = volume;
  io.out(`==> ${isUpdate ? "Updated" : "Created"} host volume ${name} with ID ${id}\n`);
  return flags.bool("detach") ? 0 : monitor(context, volume);
}

async function monitor(context: Context, { namespace, id, name, nodeId }: HostVolume): Promise<number> {
  const { api, flags, io, nowMs, program, signal } = context;
  const say = (text: string): void => io.out(`==> ${timestamp(nowMs())}: ${text}\n`);
  say(`Monitoring volume "${idShower(flags.bool("verbose"))(id)}"...`);
  const deadlineMs = nowMs() + READY_WITHIN_MS;
  let index = 0;
  while (nowMs() < deadlineMs && !signal.aborted) {
    const volume = await api.read("volume.read", HostVolume, {
      params: { id },
      query: { namespace, index, wait: "1s" },
    });
    if (!volume.ok) return fail(context, "Error monitoring volume: ", volume.failure);
    if (volume.value.state === "ready") {
      say(`Volume ${JSON.stringify(name)} ready`);
      return 0;
    }
    index = volume.value.modifyIndex;
  }
  const hint = `\`${program} node status ${shortId(nodeId)}\` shows whether its node is ready`;
  return fail(context, "", failure("timeout", `Volume ${JSON.stringify(name)} is not ready yet`, { hint }));
}
