import { existsSync, readFileSync } from "node:fs";
import { err, ok, type Result } from "#core/base";

export interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

/** Finds a user by name or number in /etc/passwd. */
export function findUser(wanted: string, passwd = "/etc/passwd"): Result<User> {
  // The form `UID:65534` needs no account. Only the unprivileged group 65534 is accepted, because the value comes from
  // a job, which could otherwise give itself any group.
  const number = /^(\d{1,9}):65534$/.exec(wanted)?.[1];
  if (number !== undefined) return ok({ name: number, uid: Number(number), gid: 65_534 });
  let lines: string[];
  try {
    lines = readFileSync(passwd, "utf8").split("\n");
  } catch (cause) {
    return err("io", `cannot read ${passwd}: ${(cause as Error).message}`);
  }
  for (const line of lines) {
    const [name, , uid, gid] = line.split(":");
    if (name !== undefined && uid !== undefined && gid !== undefined && (name === wanted || uid === wanted))
      return ok({ name, uid: Number(uid), gid: Number(gid) });
  }
  return err("not_found", `unknown user "${wanted}"`);
}

/** Returns the ids of all groups of a user, according to /etc/group. */
export function groupsOf({ name, gid }: User): number[] {
  const lines = existsSync("/etc/group") ? readFileSync("/etc/group", "utf8").split("\n") : [];
  const joined = lines.map((line) => line.split(":")).filter((fields) => fields[3]?.split(",").includes(name));
  return [gid, ...joined.map((fields) => Number(fields[2]))];
}
