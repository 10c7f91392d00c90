import { err, ok, type Result } from "#core/base";
import type { User } from "#client/process";
import { findTool } from "#client/supervisor";

/**
 * Returns the prefix that makes a command run as `user`, with the groups of that user. The prefix is empty if the agent
 * already runs as that user.
 */
export function becomeUser(user: User, ownUid: number): Result<readonly string[]> {
  if (user.uid === ownUid) return ok([]);
  if (ownUid !== 0) return err("denied", `the agent must run as root to start a task as user "${user.name}"`);
  const setpriv = findTool("setpriv");
  if (setpriv === undefined)
    return err("unavailable", "setpriv (util-linux) is needed to start a task as another user");
  // A user of the form `UID:65534` has no account, and setpriv fails if it cannot look up the groups of one.
  const groups = user.name === String(user.uid) ? "--clear-groups" : "--init-groups";
  return ok([setpriv, `--reuid=${user.uid}`, `--regid=${user.gid}`, groups, "--"]);
}
