import { realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";

const GROUP_MAY_WRITE = 0o020;
const OTHERS_MAY_WRITE = 0o002;
const STICKY = 0o1000;

/**
 * Returns the real path of a plugin, unless another user could change or replace it. A plugin runs with the privileges
 * of the agent, so that user could take over the node.
 */
export function trustedProgram(program: string): Result<string> {
  try {
    const [file, folder] = [realpathSync(program), realpathSync(dirname(program))];
    const above = [...foldersAbove(file), ...foldersAbove(folder)];
    // In a sticky folder such as /tmp, others can add files but cannot replace ours. That is harmless only further up.
    const refusals = [refuse(file, 0), refuse(folder, 0), ...above.map((path) => refuse(path, STICKY))];
    return refusals.find((refusal) => refusal !== undefined) ?? ok(file);
  } catch (thrown) {
    return err("not_found", `it cannot be read (${failureOf(thrown).message})`, { hint: `install ${program} again` });
  }
}

function foldersAbove(path: string): string[] {
  return dirname(path) === path ? [] : [dirname(path), ...foldersAbove(dirname(path))];
}

function refuse(path: string, safeMode: number): Result<never> | undefined {
  const { uid, gid, mode } = statSync(path);
  const ownUid = process.geteuid?.() ?? uid;
  if (uid !== 0 && uid !== ownUid)
    return err("denied", `${path} belongs to another user (${uid})`, {
      hint: `run \`chown ${ownUid} ${path}\` if you trust its content`,
    });
  const isOpen = (mode & (OTHERS_MAY_WRITE | (gid === 0 ? 0 : GROUP_MAY_WRITE))) !== 0;
  if (!isOpen || (mode & safeMode) !== 0) return undefined;
  return err("denied", `other users may write to ${path}`, {
    hint: `run \`chmod go-w ${path}\` if you trust its content`,
  });
}
