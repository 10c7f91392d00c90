import { err, ok, type Result } from "#core/base";
import { type isolationPlugin, type isolationTask, type SettingValues, usualCapabilities } from "#core/drivers";
import { ENVOY_DRIVER } from "#core/model";
import { findUser, groupsOf, type User } from "#client/process";

export type IsolationOptions = SettingValues<typeof isolationPlugin>;
export type RequestedPrivileges = Partial<SettingValues<typeof isolationTask>>;

/** The rules that the operator of a node has set for the tasks of one driver. */
export interface Policy {
  readonly driver: string;
  readonly options: IsolationOptions;
  /** The agent's `client.options`. */
  readonly clientOptions: Readonly<Record<string, string>>;
}

export interface Privileges {
  readonly user: User;
  readonly groups: readonly number[];
  /** The names have the kernel's spelling, such as `CAP_CHOWN`. */
  readonly capabilities: readonly string[];
  /** The namespaces that the task shares with the node. */
  readonly shared: readonly string[];
}

export const DEFAULT_USER = "nobody";

/** See capabilities(7). */
const CAPABILITIES = `chown dac_override dac_read_search fowner fsetid kill setgid setuid setpcap linux_immutable
  net_bind_service net_broadcast net_admin net_raw ipc_lock ipc_owner sys_module sys_rawio sys_chroot sys_ptrace sys_pacct
  sys_admin sys_boot sys_nice sys_resource sys_time sys_tty_config mknod lease audit_write audit_control setfcap
  mac_override mac_admin syslog wake_alarm block_suspend audit_read perfmon bpf checkpoint_restore`.split(/\s+/);

/** A task that is not root gets these capabilities by default, if the node allows them. */
const USUAL_FOR_USERS = ["net_bind_service"];

/** Returns the privileges that a task asks for, or says which of them the node does not allow. */
export function grantPrivileges(policy: Policy, userName: string, requested: RequestedPrivileges): Result<Privileges> {
  const user = findUser(userName || DEFAULT_USER);
  if (!user.ok) return user;
  const groups = groupsOf(user.value);
  const refusal = refuseUser(policy, user.value) ?? refuseIds(policy, user.value, groups);
  if (refusal !== undefined) return err("denied", refusal);
  const capabilities = grantCapabilities(policy, user.value, requested);
  if (!capabilities.ok) return capabilities;
  const shared = grantHostModes(policy, requested);
  return shared.ok ? ok({ user: user.value, groups, capabilities: capabilities.value, shared: shared.value }) : shared;
}

/**
 * Checks the user against `user.denylist`. Users are compared by uid, because a job could otherwise write `0` for root.
 */
function refuseUser({ driver, clientOptions }: Policy, user: User): string | undefined {
  // Any job can name the driver envoy, and the lists that operators bring along from Nomad do not contain it.
  const checked = [ENVOY_DRIVER, ...namesIn(clientOptions["user.checked_drivers"] ?? driver)];
  if (!checked.includes(driver)) return undefined;
  const denied = namesIn(clientOptions["user.denylist"] ?? clientOptions["user.blacklist"] ?? "root");
  if (!denied.map((name) => findUser(name)).some((found) => found.ok && found.value.uid === user.uid)) return undefined;
  return `running as user "${user.name}" is disallowed; choose another user, or change the client option "user.denylist"`;
}

function namesIn(list: string): string[] {
  return list.split(",").map((name) => name.trim());
}

function refuseIds({ driver, options }: Policy, user: User, groups: readonly number[]): string | undefined {
  const refuse = (key: "denied_host_uids" | "denied_host_gids", ids: readonly number[]): string | undefined =>
    ids.some((id) => options[key].some(({ first, last }) => first <= id && id <= last))
      ? `running as user "${user.name}" is disallowed by ${key} in plugin "${driver}"; choose another user`
      : undefined;
  return refuse("denied_host_uids", [user.uid]) ?? refuse("denied_host_gids", groups);
}

function grantCapabilities({ driver, options }: Policy, user: User, requested: RequestedPrivileges): Result<string[]> {
  const [allowed, added, dropped] = [
    normalised(options.allow_caps),
    normalised(requested.cap_add),
    normalised(requested.cap_drop),
  ];
  const unknown = [...added, ...dropped].find((name) => !CAPABILITIES.includes(name));
  if (unknown !== undefined) return err("invalid", `there is no capability "${unknown}"; see capabilities(7)`);
  const refused = added.filter((name) => !allowed.includes(name)).join(", ");
  if (refused !== "")
    return err(
      "denied",
      `driver does not allow the following capabilities: ${refused}; see allow_caps in plugin "${driver}"`,
    );
  const usual = user.uid === 0 ? usualCapabilities : USUAL_FOR_USERS;
  const kept = usual.filter((name) => allowed.includes(name) && !dropped.includes(name));
  return ok([...new Set([...kept, ...added])].map((name) => `CAP_${name.toUpperCase()}`));
}

function normalised(names: readonly string[] = []): string[] {
  const plain = names.map((name) => name.toLowerCase().replace(/^cap_/, ""));
  return plain.includes("all") ? CAPABILITIES : plain;
}

function grantHostModes({ driver, options }: Policy, requested: RequestedPrivileges): Result<string[]> {
  const kinds = ["pid", "ipc"] as const;
  const shared = kinds.filter((kind) => (requested[`${kind}_mode`] || options[`default_${kind}_mode`]) === "host");
  const unusual = shared.find((kind) => options[`default_${kind}_mode`] !== "host");
  if (unusual === undefined || options.allow_host_modes) return ok(shared);
  return err(
    "denied",
    `${unusual}_mode = "host" is not allowed on this node; see allow_host_modes in plugin "${driver}"`,
  );
}

/** Returns the groups besides the primary one. runc 1.1 first looks each number up as a name in the task's /etc/group. */
export function supplementaryGroups({ user, groups }: Pick<Privileges, "user" | "groups">): number[] {
  return groups.filter((gid) => gid !== user.gid);
}
