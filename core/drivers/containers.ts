import { ok } from "#core/base";
import { type Setting, type SettingValues, setting } from "./settings.ts";

const { block, blocks, bool, durationMs, integer, oneOf, required, text, textMap, texts } = setting;

/** A number of bytes, which may have a unit as in `"64m"`. */
const bytes: Setting<number> = (value, path) => {
  const [, digits, unit] = (typeof value === "string" && /^(\d{1,6})([kmg])b?$/.exec(value.toLowerCase())) || [];
  return unit === undefined ? integer(0)(value, path) : ok(Number(digits) * 1024 ** " kmg".indexOf(unit));
};

const mounts = blocks({
  type: oneOf("volume", "bind", "tmpfs"),
  source: text(),
  target: required(setting.absolutePath()),
  readonly: bool(),
  bind_options: block({ propagation: oneOf("rprivate", "private", "rslave", "slave", "rshared", "shared") }),
  volume_options: block({
    no_copy: bool(),
    labels: textMap(),
    driver_config: block({ name: text(), options: textMap() }),
  }),
  tmpfs_options: block({ size: bytes, mode: integer(0) }),
});

const device = { host_path: required(setting.absolutePath()), container_path: text(), cgroup_permissions: text("rwm") };

/** Jobs for Podman write a device as `HOST[:CONTAINER[:PERMISSIONS]]`. */
const devices: Setting<readonly SettingValues<typeof device>[]> = (value, path) =>
  blocks(device)(Array.isArray(value) ? value.map(deviceBlock) : value, path);

function deviceBlock(item: unknown): unknown {
  if (typeof item !== "string") return item;
  const [host, container, permissions] = item.split(":");
  return { host_path: host, container_path: container, cgroup_permissions: permissions };
}

const loggingBlock = block({ type: text(), driver: text(), config: textMap(), options: textMap() });

const logging: Setting<{ readonly type: string; readonly config: Readonly<Record<string, string>> }> = (
  value,
  path,
) => {
  const read = loggingBlock(value, path);
  if (!read.ok) return read;
  return ok({ type: read.value.type || read.value.driver, config: { ...read.value.config, ...read.value.options } });
};

const textOrTexts: Setting<readonly string[]> = (value, path) =>
  texts()(typeof value === "string" ? [value] : value, path);

/**
 * The `config` block of a docker or podman task. Where Docker and Podman jobs name a key differently, such as
 * `work_dir` and `working_dir`, both drivers accept both names.
 */
export const containerTask = {
  image: required(text()),
  load: text(),
  force_pull: bool(),
  image_pull_timeout: durationMs(0),
  auth: block({ username: text(), password: text(), email: text(), server_address: text() }),
  auth_soft_fail: bool(),

  command: text(),
  args: texts(),
  entrypoint: textOrTexts,
  work_dir: text(),
  working_dir: text(),
  user: text(),
  group_add: texts(),
  init: bool(),
  interactive: bool(),
  tty: bool(),
  labels: textMap(),
  logging,
  healthchecks: block({ disable: bool() }),
  container_exists_attempts: integer(5, 1, 100),

  ports: texts(),
  port_map: textMap(),
  network_mode: text(),
  network_aliases: texts(),
  hostname: text(),
  ipv4_address: text(),
  ipv6_address: text(),
  mac_address: text(),
  advertise_ipv6_address: bool(),
  dns: texts(),
  dns_servers: texts(),
  dns_search_domains: texts(),
  dns_options: texts(),
  extra_hosts: texts(),

  volumes: texts(),
  volume_driver: text(),
  mount: mounts,
  mounts,
  tmpfs: texts(),
  readonly_rootfs: bool(),
  storage_opt: textMap(),
  shm_size: bytes,

  cpu_hard_limit: bool(),
  cpu_cfs_period: integer(100_000, 1000, 1_000_000),
  cpuset_cpus: text(),
  memory_hard_limit: integer(0),
  oom_score_adj: integer(0, 0, 1000),
  pids_limit: integer(0),
  ulimit: textMap(),
  sysctl: textMap(),

  privileged: bool(),
  cap_add: texts(),
  cap_drop: texts(),
  devices,
  security_opt: texts(),
  runtime: text(),
  ipc_mode: text(),
  pid_mode: text(),
  uts_mode: text(),
  userns_mode: text(),
  cgroupns: oneOf("", "private", "host"),
  isolation: setting.unsupported,
};

/** Docker's default capabilities, except for `net_raw`, which would let a task forge its neighbours' packets. */
export const usualCapabilities: readonly string[] =
  "audit_write chown dac_override fowner fsetid kill mknod net_bind_service setfcap setgid setpcap setuid sys_chroot".split(
    " ",
  );

/** The `config` block in `plugin "docker"` and `plugin "podman"`. */
export const containerPlugin = {
  endpoint: text(),
  socket_path: text(),
  tls: block({ cert: text(), key: text(), ca: text() }),
  auth: block({ config: text(), helper: text() }),
  allow_privileged: bool(),
  allow_caps: texts(usualCapabilities),
  allow_logging_types: texts(["json-file", "k8s-file", "local", "nomad", "none"]),
  allow_runtimes: texts(["runc", "nvidia"]),
  volumes: block({ enabled: bool(), selinuxlabel: oneOf("", "z", "Z") }),
  pids_limit: integer(0),
  extra_labels: texts(),
  logging,
  disable_log_collection: bool(),
  image_pull_timeout: durationMs(300_000),
  pull_activity_timeout: durationMs(120_000),
  infra_image: text("registry.k8s.io/pause:3.10"),
  infra_image_pull_timeout: durationMs(300_000),
  client_http_timeout: setting.ignored,
  container_exists_attempts: setting.ignored,
  dns_servers: setting.ignored,
  nvidia_runtime: setting.ignored,
  oom_score_adj: setting.ignored,
  recover_stopped: setting.ignored,
  windows_allow_insecure_container_admin: setting.ignored,
  /** This key is refused, because ignoring it could run the tasks of a rootless Podman as root. */
  socket: setting.unsupported,
  gc: block({
    image: bool(true),
    image_delay: durationMs(180_000),
    container: bool(true),
    dangling_containers: block({
      enabled: bool(true),
      dry_run: bool(),
      period: durationMs(300_000),
      creation_grace: durationMs(0),
    }),
  }),
};
