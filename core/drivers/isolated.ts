import { setting } from "./settings.ts";

/** The settings with which a task of exec or java adjusts its isolation. */
export const isolationTask = {
  pid_mode: setting.oneOf("", "private", "host"),
  ipc_mode: setting.oneOf("", "private", "host"),
  cap_add: setting.texts(),
  cap_drop: setting.texts(),
  work_dir: setting.absolutePath(),
};

/** The `config` block in `plugin "exec"` and `plugin "java"`. */
export const isolationPlugin = {
  default_pid_mode: setting.oneOf("private", "host"),
  default_ipc_mode: setting.oneOf("private", "host"),
  /**
   * Whether tasks may ask for the mode `host`. This is off by default: in the node's PID namespace, a task can use
   * /proc to reach the files of all other tasks that run as the same user.
   */
  allow_host_modes: setting.bool(),
  /** None of the default capabilities lets a task become root or open the files of other users. */
  allow_caps: setting.texts(["audit_write", "net_bind_service", "sys_chroot"]),
  denied_host_uids: setting.ranges(),
  denied_host_gids: setting.ranges(),
  pids_limit: setting.integer(8192, 16),
  no_pivot_root: setting.unsupported,
};

export const execTask = {
  command: setting.required(setting.text()),
  args: setting.texts(),
  ...isolationTask,
};

export const envoyPlugin = { ...isolationPlugin, binary: setting.absolutePath() };

export const envoyTask = { args: setting.texts() };

export const javaTask = {
  class: setting.text(),
  class_path: setting.text(),
  jar_path: setting.text(),
  jvm_options: setting.texts(),
  args: setting.texts(),
  ...isolationTask,
};

export const qemuTask = {
  image_path: setting.required(setting.text()),
  emulator: setting.text("x86_64"),
  machine_type: setting.text("pc"),
  drive_interface: setting.oneOf("ide", "scsi", "sd", "mtd", "floppy", "pflash", "virtio", "none"),
  accelerator: setting.oneOf("", "kvm", "tcg", "hvf"),
  graceful_shutdown: setting.bool(),
  guest_agent: setting.bool(),
  args: setting.texts(),
  port_map: setting.textMap(),
};

export const qemuPlugin = {
  ...isolationPlugin,
  image_paths: setting.texts(),
  args_allowlist: setting.texts(),
  emulators_allowlist: setting.texts(),
  /** Switch this off for virtual machines that need devices of the node, such as tap interfaces. */
  isolate: setting.bool(true),
};
