import { err, failureOf, ok, type Result } from "#core/base";
import { parseVolumeFile } from "#core/jobspec";
import { type HostVolume, HostVolumeRequest, HostVolumeResponse } from "#core/model";
import { encodeJson } from "#core/wire";
import { type Context, type Flag, readTextFile } from "#cli/shell";

export const sendFlags: readonly Flag[] = [
  { name: "id", type: "text", value: "id", help: "Changes the volume with this id instead of making a new one." },
  { name: "policy-override", type: "bool", help: "Has no effect, because admission policies apply only to jobs." },
];

/** Reads a volume file, and sends it to the servers. */
export async function sendVolume(
  context: Context,
  path: string,
  endpoint: "volume.create" | "volume.register",
): Promise<Result<HostVolume>> {
  const { api, flags, io } = context;
  const text = path === "-" ? ok(await io.readAll()) : readFile(path);
  const parsed = text.ok ? parseVolumeFile(text.value, path === "-" ? "stdin" : path) : text;
  if (!parsed.ok) return parsed;
  const volume = { ...parsed.value, id: flags.text("id") ?? parsed.value.id };
  const body = encodeJson(HostVolumeRequest, { volume, policyOverride: flags.bool("policy-override") });
  const answer = await api.read(endpoint, HostVolumeResponse, { body });
  if (answer.ok) return ok(answer.value.volume);
  const { code, message, hint } = answer.failure;
  return err(code, `Error ${endpoint === "volume.create" ? "creating" : "registering"} volume: ${message}`, { hint });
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
