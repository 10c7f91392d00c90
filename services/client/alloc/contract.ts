import type { Duplex } from "node:stream";
import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type {
  Allocation,
  AllocNetworkStatus,
  Job,
  Node,
  OfferedService,
  Task,
  TaskGroup,
  TaskState,
} from "#core/model";
import type { WorkloadName } from "#core/rpc";
import type { DescribedStatus, SinceBoot } from "#core/runner";
import type { Downloader } from "#client/artifact";
import type { Prober } from "#client/checks";
import type { AgentConsul } from "#client/consul";
import type { NodeDevices } from "#client/device";
import type { Driver } from "#client/driver/contract";
import type { NodeTemplates } from "#client/template";
import type { NodeVault } from "#client/vault";
import type { NodeVolumes } from "#client/volume";
import type { Disks } from "#client/migration";
import type { Networks } from "#client/network";
import type { Outages } from "#client/outages";
import type { ServeProxy } from "./proxy-contract.ts";

/** A task of an allocation, with the job and the group that it belongs to. */
export interface TaskInJob {
  readonly allocation: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly task: Task;
}

export type GroupInJob = Omit<TaskInJob, "task">;

/** The environment that all allocations of this client share. */
export interface AllocEnvironment {
  readonly clock: Clock;
  readonly sinceBoot: () => SinceBoot;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** All drivers, including those that an operator has switched off, because running tasks still need them. */
  readonly drivers: ReadonlyMap<string, Driver>;
  /** The drivers that may start tasks. */
  readonly usableDrivers: Pick<ReadonlySet<string>, "has">;
  readonly devices: NodeDevices;
  /** Runs the health checks of services. */
  readonly prober: Prober;
  readonly consul: AgentConsul;
  readonly volumes: NodeVolumes;
  readonly outages: Outages;
  readonly wantedCheck: WantedCheck;
  /** Resolves when the allocation may take its next costly step. */
  readonly turn: (allocId: string) => Promise<void>;
  readonly disks: Disks;
  readonly networks: Networks;
  readonly signIdentity: (name: WorkloadName, signal: AbortSignal) => Promise<Result<string>>;
  /** Serves a connection to the API socket of a task. Limits apply to all tasks with the same `owner` together. */
  readonly serveTask: (socket: Duplex, owner: { readonly namespace: string; readonly jobId: string }) => void;
  readonly serveProxy?: ServeProxy | undefined;
  readonly allocDirectory: string;
  readonly stateDirectory: string;
  readonly region: string;
  /** Undefined on a node without an enabled `vault` block. */
  readonly vault?: NodeVault | undefined;
  readonly downloader: Downloader;
  readonly templates: () => Promise<NodeTemplates>;
  /** The current `max_kill_timeout`. A `-dev` agent lowers it when it stops. */
  readonly maxKillTimeoutNs: () => number;
  /** The variables that tasks inherit from the agent's environment. */
  readonly hostEnv: Readonly<Record<string, string>>;
  /** The node as it is now. Tasks can use its values in their configuration. */
  readonly node: () => Node;
  readonly observer?: NodeObserver | undefined;
}

/** Asks the servers whether they still want the allocations of a node that was away. */
export interface WantedCheck {
  readonly isDue: boolean;
  /** Resolves when their answer has been applied, or when they have not answered in time. */
  run(): Promise<void>;
}

/** Observes the allocations of a node, for metrics and traces. */
export interface NodeObserver {
  /** Called before a new allocation begins. */
  received(allocation: Allocation, traceParent: string | undefined): void;
  reported(report: AllocReport): void;
  /**
   * Called when a hook begins. `task` is empty for a hook of the whole allocation. The returned function is called when
   * the hook has ended.
   */
  hookBegan(allocId: string, task: string, hook: string): (isOk: boolean) => void;
}

/** The client's report to the servers about an allocation. */
export interface AllocReport {
  readonly allocation: Allocation;
  /** The addresses of the group, if it has a network of its own. */
  readonly network?: AllocNetworkStatus | undefined;
  readonly status: DescribedStatus;
  readonly taskStates: Readonly<Record<string, TaskState>>;
  /** The services that the allocation offers now. */
  readonly services: readonly OfferedService[];
}

export interface AllocObserver {
  changed(report: AllocReport): void;
}
