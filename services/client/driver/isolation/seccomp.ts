import { constants } from "node:os";

/** These calls reach parts of the kernel that have no namespaces, or that have often been used to break out of containers. */
const ALWAYS_DENIED = `add_key keyctl request_key kexec_load kexec_file_load swapon swapoff userfaultfd uselib ustat sysfs
  _sysctl nfsservctl vm86 vm86old io_uring_setup io_uring_enter io_uring_register open_by_handle_at pivot_root`;

/** Maps a capability to the system calls that are denied to tasks without it. */
const DENIED_WITHOUT = new Map([
  [
    "CAP_SYS_ADMIN",
    `mount umount umount2 mount_setattr move_mount open_tree fsopen fsconfig fsmount fspick setns unshare quotactl
    quotactl_fd fanotify_init lookup_dcookie`,
  ],
  ["CAP_BPF", "bpf"],
  ["CAP_PERFMON", "perf_event_open"],
  ["CAP_SYS_BOOT", "reboot"],
  ["CAP_SYS_MODULE", "init_module finit_module delete_module"],
  ["CAP_SYS_PACCT", "acct"],
  ["CAP_SYS_PTRACE", "ptrace process_vm_readv process_vm_writev pidfd_getfd kcmp"],
  ["CAP_SYS_RAWIO", "iopl ioperm"],
  ["CAP_SYS_TIME", "settimeofday stime clock_settime clock_settime64"],
  ["CAP_SYSLOG", "syslog"],
]);

/**
 * The architectures whose programs each kind of processor can run. The filter must cover all of them, because each
 * numbers its system calls differently.
 */
const ARCHITECTURES = new Map([
  ["x64", ["SCMP_ARCH_X86_64", "SCMP_ARCH_X86", "SCMP_ARCH_X32"]],
  ["arm64", ["SCMP_ARCH_AARCH64", "SCMP_ARCH_ARM"]],
]);

const CLONE_NEWUSER = 0x1000_0000;
const action = "SCMP_ACT_ERRNO";

/**
 * Rules that forbid new user namespaces, in which a task would have all capabilities. A filter cannot see the flags of
 * clone3(2), so it reports that call as not implemented, and C libraries use clone(2) instead.
 */
const NO_USER_NAMESPACES = [
  {
    names: ["clone"],
    action,
    args: [
      {
        index: process.arch === "s390x" ? 1 : 0,
        value: CLONE_NEWUSER,
        valueTwo: CLONE_NEWUSER,
        op: "SCMP_CMP_MASKED_EQ",
      },
    ],
  },
  { names: ["clone3"], action, errnoRet: constants.errno.ENOSYS },
];

/** Returns the filter for the system calls of a task, in the form of the OCI runtime specification. */
export function seccompFilter(capabilities: readonly string[]): object {
  const denied = [...DENIED_WITHOUT].flatMap(([capability, calls]) => (capabilities.includes(capability) ? [] : calls));
  const names = [ALWAYS_DENIED, ...denied].flatMap((calls) => calls.split(/\s+/));
  return {
    defaultAction: "SCMP_ACT_ALLOW",
    architectures: ARCHITECTURES.get(process.arch),
    syscalls: [{ names, action }, ...(capabilities.includes("CAP_SYS_ADMIN") ? [] : NO_USER_NAMESPACES)],
  };
}
