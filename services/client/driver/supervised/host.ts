import { err, ok, type Result } from "#core/base";
import { findUser } from "#client/process";
import { findTool } from "#client/supervisor";
import { becomeUser } from "./user.ts";

/** The folder, variables, user and network of a task without isolation. Commands in the task share them. */
export interface Surroundings {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** The name or the number of the user. It is empty for the agent's own user. */
  readonly user: string;
  /** It is undefined for the network of the node. */
  readonly networkNamespace: string | undefined;
}

/** The words before a command that take it into its surroundings, and the id of the user that then runs it. */
interface Prefix {
  readonly words: readonly string[];
  readonly uid: number;
}

export function prefixOf({ user, networkNamespace }: Surroundings, ownUid: number): Result<Prefix> {
  const prefix = userPrefix(user, ownUid);
  if (!prefix.ok || networkNamespace === undefined) return prefix;
  const nsenter = findTool("nsenter");
  if (nsenter === undefined)
    return err("unavailable", "nsenter (util-linux) is needed to join the network of the group");
  return ok({ ...prefix.value, words: [nsenter, `--net=${networkNamespace}`, "--", ...prefix.value.words] });
}

function userPrefix(user: string, ownUid: number): Result<Prefix> {
  if (user === "") return ok({ words: [], uid: ownUid });
  const found = findUser(user);
  if (!found.ok) return found;
  const words = becomeUser(found.value, ownUid);
  return words.ok ? ok({ words: words.value, uid: found.value.uid }) : words;
}
