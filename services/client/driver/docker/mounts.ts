import { existsSync } from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import type Docker from "dockerode";
import { err, ok, type Result } from "#core/base";
import { isWithin, pinInside } from "#client/confined";
import { isolatedDirectories } from "#client/driver/contract";
import type { ContainerConfig, Launch } from "./setup.ts";
import type { Staging } from "./staging.ts";

const PROPAGATIONS = { private: "rprivate", "host-to-task": "rslave", bidirectional: "rshared" };
/** The daemons join paths and options with these characters, so a path that contains one could add options. */
const SEPARATORS = /[:,"\n]/;
const BIND_OPTION = /^(?:ro|rw|z|Z|nocopy|noexec|nosuid|nodev|r?private|r?slave|r?shared)$/;

interface Bind {
  readonly source: string;
  readonly target: string;
  readonly options: readonly string[];
  /** Whether a missing source is created as a folder. */
  readonly isCreated?: boolean;
}

/** Returns everything that is mounted into a container, or says which mount is not allowed. */
export async function mountsOf(launch: Launch, staging: Staging): Promise<Result<Docker.HostConfig>> {
  const { config } = launch;
  const blocks = [...config.mount, ...config.mounts];
  const requested = [
    ...config.volumes.map(bindOfText),
    ...blocks.filter(({ type }) => type === "bind").map(bindOfBlock),
  ];
  const targets = new Set(requested.map(({ target }) => target));
  const binds = givenBinds(launch).filter(({ target }) => !targets.has(target));
  for (const bind of requested) {
    if (bind.source === "" || !isAbsolute(bind.target) || !bind.options.every((option) => BIND_OPTION.test(option)))
      return err("invalid", `the volume "${textOf(bind)}" must have the form SOURCE:/TARGET[:ro]`);
    // Finding a source may create hundreds of folders, which blocks the agent.
    await setImmediate();
    const source = await sourceOf(bind, launch, staging);
    if (!source.ok) return source;
    binds.push({ ...bind, source: source.value });
  }
  const odd = [...binds, ...blocks]
    .flatMap(({ source, target }) => [source, target])
    .find((path) => SEPARATORS.test(path));
  if (odd !== undefined)
    return err(
      "invalid",
      `${JSON.stringify(odd)} cannot be mounted, because it contains a colon, comma, quote or line break`,
    );
  return ok({
    Binds: binds.map(textOf),
    Mounts: blocks.filter(({ type }) => type === "volume").map(volumeOf),
    Tmpfs: tmpfsOf(config.tmpfs, blocks),
    VolumeDriver: config.volume_driver,
  });
}

/** The mounts that the node has chosen: the task's folders, its host volumes, and the files of its network. */
function givenBinds({ request, options: { volumes } }: Launch): Bind[] {
  const label = volumes.selinuxlabel === "" ? [] : [volumes.selinuxlabel];
  const file = (source: string | undefined, target: string): Bind[] =>
    source === undefined ? [] : [{ source, target, options: ["ro", ...label] }];
  return [
    { source: request.allocDirectory, target: isolatedDirectories.alloc, options: label },
    { source: join(request.taskDirectory, "local"), target: isolatedDirectories.task, options: label },
    { source: join(request.taskDirectory, "secrets"), target: isolatedDirectories.secrets, options: label },
    ...file(request.network?.hostsFile, "/etc/hosts"),
    ...file(request.network?.resolvFile ?? request.resolvFile, "/etc/resolv.conf"),
    ...request.mounts.map(({ hostPath, taskPath, isReadOnly, propagation }) => ({
      source: hostPath,
      target: resolve("/", taskPath),
      options: [isReadOnly ? "ro" : "rw", PROPAGATIONS[propagation]],
    })),
  ];
}

async function sourceOf(bind: Bind, launch: Launch, staging: Staging): Promise<Result<string>> {
  const { config, options, request } = launch;
  const path = resolve(request.taskDirectory, bind.source);
  if (!options.volumes.enabled) return confinedSource(path, bind, launch, staging);
  if (bind.isCreated) return ok(config.volume_driver === "" ? path : bind.source);
  return existsSync(path)
    ? ok(path)
    : err("not_found", `the source of the mount at ${bind.target} does not exist: ${path}`);
}

/**
 * Returns the source of a bind mount, which must be among the task's own files or in the shared folder. The daemon
 * resolves the path again when it mounts it, so the path must not change after this check. Other tasks can change the
 * shared folder at any time, and also a folder whose descriptor an earlier run has sent to them.
 */
async function confinedSource(
  path: string,
  bind: Bind,
  { name, request }: Launch,
  staging: Staging,
): Promise<Result<string>> {
  const { taskDirectory, allocDirectory } = request;
  const isOwn = isWithin(taskDirectory, dirname(path)) && !isWithin(join(taskDirectory, "private"), path);
  if (!isOwn && !isWithin(allocDirectory, path))
    return err(
      "denied",
      `volumes are not enabled; cannot mount host path "${bind.source}"; use a host volume, or see volumes.enabled in the agent's plugin "${name}"`,
    );
  const root = isOwn ? taskDirectory : allocDirectory;
  let found = pinInside(root, path);
  if (!found.ok && bind.isCreated) found = pinInside(root, path, { createsFolders: true });
  if (!found.ok) return err("invalid", `cannot mount "${bind.source}": ${found.failure.message}`);
  using pinned = found.value;
  // No container can change the top of its task's folder. For agents that cannot stage, docs/drivers.md states the risk.
  const isDirect = isOwn ? dirname(path) === root || !staging.isPossible : path === root;
  return isDirect ? ok(path) : await staging.hold(pinned);
}

function bindOfText(volume: string): Bind {
  const [source = "", target = "", ...options] = volume.split(":");
  return { source, target, options: options.flatMap((list) => list.split(",")), isCreated: true };
}

function bindOfBlock({ source, target, readonly, bind_options: bind }: ContainerConfig["mount"][number]): Bind {
  return { source, target, options: [readonly ? "ro" : "rw", bind.propagation] };
}

function textOf({ source, target, options }: Bind): string {
  return [source, target, options.join(",")].filter(Boolean).join(":");
}

function volumeOf({
  source,
  target,
  readonly,
  volume_options: volume,
}: ContainerConfig["mount"][number]): Docker.MountSettings {
  const driver = { Name: volume.driver_config.name, Options: volume.driver_config.options };
  const options = { NoCopy: volume.no_copy, Labels: volume.labels, DriverConfig: driver };
  return { Type: "volume", Source: source, Target: target, ReadOnly: readonly, VolumeOptions: options };
}

function tmpfsOf(targets: readonly string[], blocks: ContainerConfig["mount"]): Record<string, string> {
  const options = new Map(targets.map((target) => [target, "rw"]));
  for (const {
    type,
    target,
    readonly,
    tmpfs_options: { size, mode },
  } of blocks) {
    const words = [readonly ? "ro" : "rw", size > 0 && `size=${size}`, mode > 0 && `mode=${mode.toString(8)}`];
    if (type === "tmpfs") options.set(target, words.filter(Boolean).join(","));
  }
  return Object.fromEntries(options);
}
