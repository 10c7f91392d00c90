import { err, ok, type Result } from "#core/base";
import { findTool } from "#client/supervisor";
import type { LaunchRequest } from "#client/driver/contract";

/**
 * A script that applies the host name, /etc/hosts and /etc/resolv.conf, and then runs the command. The values come from
 * the job, so they are passed as arguments and never inserted into the script.
 */
const APPLY_NAMES = `set -e
[ -z "$1" ] || echo "$1" >/proc/sys/kernel/hostname
[ -z "$2" ] || "$0" -n --bind "$2" /etc/hosts
[ -z "$3" ] || "$0" -n --bind "$3" /etc/resolv.conf
shift 3
exec "$@"`;

/**
 * Returns the prefix that makes a command run in the network of its group, with the group's host name, /etc/hosts and
 * /etc/resolv.conf. The prefix needs root, so it must come before the one that changes the user.
 */
export function enterNetwork(request: Pick<LaunchRequest, "network" | "resolvFile">): Result<string[]> {
  const { network } = request;
  const resolvFile = network?.resolvFile ?? request.resolvFile;
  if (network === undefined && resolvFile === undefined) return ok([]);
  if (process.geteuid?.() !== 0) return err("denied", "the agent must run as root to apply network.dns to this task");
  const [nsenter, unshare, mount] = ["nsenter", "unshare", "mount"].map((name) => findTool(name));
  if (!nsenter || !unshare || !mount)
    return err("unavailable", "nsenter, unshare and mount (util-linux) are needed to apply the group's network block");
  const entering = network ? [nsenter, `--net=${network.namespacePath}`] : [];
  const names = [network?.hostname ?? "", network?.hostsFile ?? "", resolvFile ?? ""];
  return ok([
    ...entering,
    unshare,
    "--uts",
    "--mount",
    "--propagation=slave",
    "/bin/sh",
    "-c",
    APPLY_NAMES,
    mount,
    ...names,
  ]);
}
