import { constants } from "node:os";
import { cgroupMembers, removeCgroup } from "#client/cgroup";
import { hasGroup, type ProcessSet, sendSignal, sendToRecentGroup } from "#client/process";

const { SIGKILL } = constants.signals;

/**
 * A run that must not outlive its deadline. The agent sends the list of all such runs as one line of JSON. A watchdog
 * keeps running when its agent is upgraded, so fields may only be added.
 */
export interface GuardedRun {
  readonly runId: string;
  /** The deadline, as the time since the machine booted. */
  readonly deadlineMs: number;
  /** This is missing if the agent does not know the processes, for example because it has not recovered the run yet. */
  readonly processes?: ProcessSet | undefined;
}

/** Kills runs whose deadline the agent has not renewed. It never uses a disk, because that may be what blocks the agent. */
export class Watchdog {
  #runs = new Map<string, GuardedRun>();

  get hasLiveRuns(): boolean {
    return [...this.#runs.values()].some(({ processes }) => processes !== undefined && isAlive(processes));
  }

  guard(runs: readonly GuardedRun[]): void {
    const known = ({ runId, processes }: GuardedRun) => processes ?? this.#runs.get(runId)?.processes;
    this.#runs = new Map(runs.map((run) => [run.runId, { ...run, processes: known(run) }]));
  }

  /** Returns the ids of the runs that it has killed. */
  killOverdue(uptimeMs: number): string[] {
    const killed: string[] = [];
    for (const { runId, deadlineMs, processes } of this.#runs.values()) {
      if (uptimeMs < deadlineMs || processes === undefined) continue;
      this.#runs.delete(runId);
      if (isAlive(processes)) killed.push(runId);
      killProcesses(processes);
    }
    return killed;
  }
}

function isAlive(processes: ProcessSet): boolean {
  return processes.kind === "cgroup"
    ? cgroupMembers(processes.cgroup).length > 0
    : hasGroup(processes.first, processes.member);
}

export function killProcesses(processes: ProcessSet): void {
  if (processes.kind === "cgroup") void removeCgroup(processes.cgroup);
  else if (processes.kind === "container") sendSignal(processes.first, SIGKILL);
  else if (isAlive(processes)) sendToRecentGroup(processes.first, SIGKILL);
}
