import { constants } from "node:os";
import { cgroupMembers, removeCgroup } from "#client/cgroup";
import {
  hasExited,
  hasGroup,
  identify,
  isSame,
  type ProcessIdentity,
  type ProcessSet,
  processStat,
  sendSignal,
  sendToGroup,
  sendToRecentGroup,
} from "#client/process";
import { membersOf } from "./lock-waits.ts";

const { SIGCONT, SIGKILL, SIGSTOP } = constants.signals;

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
    const spared: ProcessIdentity[] = [];
    for (const { runId, deadlineMs, processes } of this.#runs.values()) {
      if (uptimeMs < deadlineMs || processes === undefined) continue;
      this.#runs.delete(runId);
      const shell = shellOfEndedTask(processes);
      if (shell) {
        spared.push(shell);
        continue;
      }
      if (isAlive(processes)) killed.push(runId);
      killProcesses(processes);
    }
    killAllBut(spared);
    return killed;
  }
}

/**
 * Returns the shell of a task that has ended by itself. It may still be waiting to write the exit status, without which
 * finished work would run again. A control group never contains the shell, and without /proc it cannot be singled out.
 */
function shellOfEndedTask(processes: ProcessSet): ProcessIdentity | undefined {
  if (processes.kind !== "group") return undefined;
  const { first, member } = processes;
  return member && hasExited(member) && isSame(first) && processStat(first.pid) ? first : undefined;
}

/** Kills the other processes in the groups of `shells`. The groups are suspended, so that none forks during the search. */
function killAllBut(shells: readonly ProcessIdentity[]): void {
  const spared = new Set(shells.map(({ pid }) => pid));
  for (const shell of shells) sendToGroup(shell, SIGSTOP);
  for (const pid of membersOf(shells.map((first) => ({ kind: "group", first })))) {
    const leftover = spared.has(pid) ? undefined : identify(pid);
    if (leftover) sendSignal(leftover, SIGKILL);
  }
  for (const shell of shells) sendSignal(shell, SIGCONT);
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
