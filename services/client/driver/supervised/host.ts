import { ok, type Result } from "#core/base";
import type { LaunchRequest } from "#client/driver/contract";
import { findUser } from "#client/process";
import { enterNetwork } from "./network.ts";
import { becomeUser } from "./user.ts";

/**
 * The folder, variables, user and network of a task without isolation. Commands that are run in the task use the same
 * ones.
 */
export interface ExecContext extends Pick<LaunchRequest, "network" | "resolvFile"> {
  readonly cwd: string;
  /** The folder that is entered from `cwd` once the user has been changed. */
  readonly workDirectory?: string | undefined;
  readonly env: Readonly<Record<string, string>>;
  /** The name or the number of the user. It is empty for the agent's own user. */
  readonly user: string;
}

/** The command prefix that sets up a task's `ExecContext`, and the id of the user that then runs the command. */
interface Prefix {
  readonly words: readonly string[];
  readonly uid: number;
}

export function prefixOf(execContext: ExecContext, ownUid: number): Result<Prefix> {
  const prefix = userPrefix(execContext.user, ownUid);
  if (!prefix.ok) return prefix;
  const entering = enterNetwork(execContext);
  return entering.ok ? ok({ ...prefix.value, words: [...entering.value, ...prefix.value.words] }) : entering;
}

function userPrefix(user: string, ownUid: number): Result<Prefix> {
  if (user === "") return ok({ words: [], uid: ownUid });
  const found = findUser(user);
  if (!found.ok) return found;
  const words = becomeUser(found.value, ownUid);
  return words.ok ? ok({ words: words.value, uid: found.value.uid }) : words;
}
