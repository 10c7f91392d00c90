import { closeSync, constants, fchmodSync, fstatSync, mkdirSync, openSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { err, type Failure, failure, failureOf, ok, type Result } from "#core/base";

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = constants;
const WRITABLE_BY_OTHERS = 0o022;
const OWN_FOLDER = "set DROVER_MESH_RUN to a folder of your own";

/**
 * Creates a folder that only this user may enter. An existing folder must pass `checkPrivateFolder`, because in a
 * shared directory such as /tmp an attacker may have created it in advance.
 */
export function makePrivateFolder(path: string): Result<string> {
  const whole = resolve(path);
  try {
    mkdirSync(dirname(whole), { recursive: true, mode: 0o700 });
    mkdirSync(whole, { mode: 0o700 });
    return ok(whole);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return checkPrivateFolder(whole);
    return err("io", `${whole} cannot be created: ${failureOf(error).message}`, { hint: OWN_FOLDER });
  }
}

/**
 * Refuses a link, a folder of another user, and a folder that others may write to. The failure is `not_found` if there
 * is nothing at the path.
 */
export function checkPrivateFolder(path: string): Result<string> {
  const whole = resolve(path);
  let folder: number;
  try {
    folder = openSync(whole, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  } catch (error) {
    return { ok: false, failure: unopened(whole, error as NodeJS.ErrnoException) };
  }
  try {
    const { uid, mode } = fstatSync(folder);
    const user = process.getuid?.() ?? uid;
    if (uid !== user)
      return err("denied", `${whole} belongs to the user with the ID ${uid}, not to you (${user})`, {
        hint: `${OWN_FOLDER}, or run the command as that user`,
      });
    if ((mode & WRITABLE_BY_OTHERS) !== 0)
      return err("denied", `other users may write to ${whole}, so its content cannot be trusted`, {
        hint: `${OWN_FOLDER}, or remove this one when no proxy uses it`,
      });
    fchmodSync(folder, 0o700);
    return ok(whole);
  } finally {
    closeSync(folder);
  }
}

function unopened(path: string, error: NodeJS.ErrnoException): Failure {
  const extra = { hint: OWN_FOLDER };
  if (error.code === "ENOENT") return failure("not_found", `${path} does not exist`, extra);
  if (error.code === "ENOTDIR" || error.code === "ELOOP")
    return failure("denied", `${path} is a link or a file, not a folder`, extra);
  return failure("io", `${path} cannot be opened: ${error.message}`, extra);
}
