/** The files for a task's output: `directory/PREFIX.stdout.N` and `directory/PREFIX.stderr.N`. */
export interface LogTarget {
  readonly directory: string;
  readonly prefix: string;
  readonly maxFiles: number;
  readonly maxFileSizeBytes: number;
  readonly disabled: boolean;
}

/** A file or folder of the node that the task sees at `taskPath`. */
export interface TaskMount {
  readonly hostPath: string;
  readonly taskPath: string;
  readonly isReadOnly: boolean;
  readonly propagation: "private" | "host-to-task" | "bidirectional";
  /** Whether the task could take over the node with this mount, so that the operator has to allow it. */
  readonly isPrivileged?: boolean;
}

/** A device file of the node that the task may use at `taskPath`. */
export interface TaskDevice {
  readonly hostPath: string;
  readonly taskPath: string;
  /** Any of the letters r (read), w (write) and m (create the file). */
  readonly permissions: string;
}

export interface TaskPort {
  readonly label: string;
  readonly hostIp: string;
  readonly hostPort: number;
  /** The port on which the task listens. It equals `hostPort` unless the job maps the port. */
  readonly to: number;
}

/** The network namespace that the tasks of a group share. */
export interface GroupNetwork {
  readonly namespacePath: string;
  /** The host name is empty if the job sets none. */
  readonly hostname: string;
  readonly address?: string;
  /** The file of the node that the task sees as /etc/hosts. */
  readonly hostsFile: string | undefined;
  /** The file of the node that the task sees as /etc/resolv.conf. */
  readonly resolvFile: string | undefined;
}

/** A task that is ready to start. All values are interpolated, and all paths are absolute. */
export interface LaunchRequest {
  /**
   * The unique id of this run, which stays the same when the agent restarts: `[A-Za-z0-9_-]`, at most 64 characters.
   */
  readonly runId: string;
  readonly allocId: string;
  readonly taskName: string;
  readonly groupName: string;
  readonly jobId: string;
  readonly jobName: string;
  readonly parentJobId?: string;
  readonly namespace: string;
  /** The folder that contains the task's `local`, `secrets` and `tmp`. */
  readonly taskDirectory: string;
  /** The folder `alloc`, which the tasks of the group share. */
  readonly allocDirectory: string;
  readonly env: Readonly<Record<string, string>>;
  /** The user that the job names, or empty for the driver's default. */
  readonly user: string;
  /** The job's `config` block, interpolated. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly logs: LogTarget;
  /** The processor cores that the task must run on, or an empty list if it may run on all of them. */
  readonly cores: readonly number[];
  /** `memoryMaxMb` is 0 if `memoryMb` is the hard limit, and -1 if there is no hard limit. */
  readonly resources: {
    readonly cpuMhz: number;
    readonly memoryMb: number;
    readonly memoryMaxMb: number;
    /** The value of `cpuMhz` that stands for one whole core of this node. */
    readonly coreMhz?: number | undefined;
  };
  readonly mounts: readonly TaskMount[];
  readonly devices?: readonly TaskDevice[];
  /** The part of `env` that describes the devices. */
  readonly deviceEnv?: Readonly<Record<string, string>>;
  readonly ports: readonly TaskPort[];
  /** The group's own network, or undefined if the group uses the network of the node. */
  readonly network: GroupNetwork | undefined;
  /** The task's /etc/resolv.conf, if the group uses the network of the node and has a `dns` block. */
  readonly resolvFile: string | undefined;
}

/** The paths at which a task with a file system of its own sees its folders. */
export const isolatedDirectories = { alloc: "/alloc", task: "/local", secrets: "/secrets" } as const;
