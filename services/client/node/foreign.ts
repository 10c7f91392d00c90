import { statSync } from "node:fs";
import { err, type Result } from "#core/base";

/**
 * Refuses a folder that other users can write to, because they could make the agent start programs and end processes. A
 * world-writable folder is accepted if it has the mode bit `safeMode`. This is meant for the sticky bit, which keeps
 * others from replacing the agent's files.
 */
export function refuseForeign(folder: string, safeMode = 0): Result<never> | undefined {
  const { uid, mode } = statSync(folder);
  if (uid !== 0 && uid !== (process.geteuid?.() ?? uid))
    return err("denied", `${folder} belongs to another user (${uid})`, {
      hint: "run this as that user, give the folder to the agent's user, or name another data_dir",
    });
  if ((mode & 0o002) === 0 || (mode & safeMode) !== 0) return undefined;
  return err("denied", `every user may write into ${folder}`, {
    hint: `chmod o-w ${folder}, if you trust what is in it`,
  });
}
