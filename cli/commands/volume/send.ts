import { err, failureOf, ok, type Result } from "#core/base";
import { parseVolumeFile, type VolumeFile } from "#core/jobspec";
import { type CSIVolume, CSIVolumes, type HostVolume, HostVolumeRequest, HostVolumeResponse } from "#core/model";
import { encodeJson } from "#core/wire";
import { type Context, type Flag, readTextFile } from "#cli/shell";

export const sendFlags: readonly Flag[] = [
  { name: "id", type: "text", value: "id", help: "Changes the volume with this id instead of making a new one." },
  { name: "policy-override", type: "bool", help: "Has no effect, because admission policies apply only to jobs." },
];

/** The volume as the servers have stored it. `isUpdate` says whether `volume create` has changed an existing one. */
type SentVolume = VolumeFile & { readonly isUpdate: boolean };

/** Reads a volume file, and sends it to the servers. */
export async function sendVolume(
  context: Context,
  path: string,
  verb: "create" | "register",
): Promise<Result<SentVolume>> {
  const text = path === "-" ? ok(await context.io.readAll()) : readFile(path);
  const parsed = text.ok ? parseVolumeFile(text.value, path === "-" ? "stdin" : path) : text;
  if (!parsed.ok) return parsed;
  const file = parsed.value;
  const id = context.flags.text("id") ?? file.volume.id;
  const answer = await (file.type === "host"
    ? sendHost(context, { ...file.volume, id }, verb)
    : sendCsi(context, { ...file.volume, id }, verb));
  if (answer.ok) return answer;
  const { code, message, hint } = answer.failure;
  return err(code, `Error ${verb === "create" ? "creating" : "registering"} volume: ${message}`, { hint });
}

async function sendHost(
  { api, flags }: Context,
  volume: HostVolume,
  verb: "create" | "register",
): Promise<Result<SentVolume>> {
  const body = encodeJson(HostVolumeRequest, { volume, policyOverride: flags.bool("policy-override") });
  const answer = await api.read(`volume.${verb}`, HostVolumeResponse, { body });
  if (!answer.ok) return answer;
  return ok({ type: "host", volume: answer.value.volume, isUpdate: answer.value.volume.createIndex !== 0 });
}

async function sendCsi({ api }: Context, volume: CSIVolume, verb: "create" | "register"): Promise<Result<SentVolume>> {
  const body = encodeJson(CSIVolumes, { volumes: [volume], warnings: "" });
  const target = { params: { id: volume.id }, query: { namespace: volume.namespace || undefined } };
  // The answer is the same for a new volume and for an updated one.
  const isUpdate = verb === "create" && (await api.call("csi.read", target)).ok;
  const answer = await api.read(`csi.${verb}`, CSIVolumes, { ...target, body });
  return answer.ok ? ok({ type: "csi", volume: answer.value.volumes?.[0] ?? volume, isUpdate }) : answer;
}

function readFile(path: string): Result<string> {
  try {
    return ok(readTextFile(path));
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    const reason = isMissing ? `open ${path}: no such file or directory` : failureOf(error).message;
    return err("invalid", `Failed to read file: ${reason}`, { hint: "`drover volume init` writes an example" });
  }
}
