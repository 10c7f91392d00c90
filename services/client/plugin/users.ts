import { findUser } from "#client/process";

/**
 * Returns the reason why the client's options forbid the user of a task. They apply to a plugin only if
 * `user.checked_drivers` names it, because root is the usual user inside a container or a virtual machine.
 */
export function refuseUser(
  driver: string,
  user: string,
  options: Readonly<Record<string, string>>,
): string | undefined {
  if (user === "" || !namesIn(options["user.checked_drivers"] ?? "").includes(driver)) return undefined;
  const denied = namesIn(options["user.denylist"] ?? options["user.blacklist"] ?? "root");
  // Many plugins accept the form `user:group`.
  if (!denied.map(identityOf).includes(identityOf(user.replace(/:.*/s, "").trim()))) return undefined;
  return `running as user "${user}" is disallowed; choose another user, or change the client option "user.denylist"`;
}

/** Returns the uid if it is known, because a job could otherwise write `0` for root. */
function identityOf(name: string): number | string {
  if (/^[+-]?\d+$/.test(name)) return Number(name);
  const found = findUser(name);
  return found.ok ? found.value.uid : name;
}

function namesIn(list: string): string[] {
  return list
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
}
