import { lstatSync, readlinkSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";

const GROUP_MAY_WRITE = 0o020;
const WORLD_MAY_WRITE = 0o002;
const STICKY = 0o1000;

/**
 * Returns the real path of a plugin, unless another user could change or replace it. A plugin runs with the privileges
 * of the agent, so that user could take over the node.
 */
export function trustedProgram(program: string): Result<string> {
  try {
    const [file, folder] = [realpathSync.native(program), realpathSync.native(dirname(program))];
    const above = entriesOnTheWayTo(resolve(program));
    // In a sticky folder such as /tmp, others can add files but cannot replace ours. That is harmless only further up.
    const refusals = [refuse(file, 0), refuse(folder, 0), ...above.map((path) => refuse(path, STICKY))];
    return refusals.find((refusal) => refusal !== undefined) ?? ok(file);
  } catch (thrown) {
    return err("not_found", `it cannot be read (${failureOf(thrown).message})`, { hint: `install ${program} again` });
  }
}

/** Includes links and the folders that contain them, because whoever can replace a link chooses the program. */
function entriesOnTheWayTo(path: string): string[] {
  if (dirname(path) === path) return [path];
  const folder = realpathSync.native(dirname(path));
  const entry = join(folder, basename(path));
  const entries = [entry, ...entriesOnTheWayTo(dirname(path))];
  if (!lstatSync(entry).isSymbolicLink()) return entries;
  const target = readlinkSync(entry);
  // `join` would remove each `..` before the links in front of it have been followed.
  return [...entries, ...entriesOnTheWayTo(isAbsolute(target) ? target : `${folder}/${target}`)];
}

function refuse(path: string, safeMode: number): Result<never> | undefined {
  const entry = lstatSync(path);
  const { uid, gid, mode } = entry;
  const ownUid = process.geteuid?.() ?? uid;
  if (uid !== 0 && uid !== ownUid)
    return err("denied", `${path} belongs to another user (${uid})`, {
      hint: `run \`chown -h ${ownUid} ${path}\` if you trust its content`,
    });
  const isOpen = (mode & (WORLD_MAY_WRITE | (gid === 0 ? 0 : GROUP_MAY_WRITE))) !== 0;
  if (!isOpen || entry.isSymbolicLink() || (mode & safeMode) !== 0) return undefined;
  return err("denied", `other users may write to ${path}`, {
    hint: `run \`chmod go-w ${path}\` if you trust its content`,
  });
}
