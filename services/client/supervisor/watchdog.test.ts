import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { identify, isSame, sendToGroup } from "#client/process";
import { eventually } from "#test/clients";
import { Watchdog } from "./watchdog.ts";

/** The task leaves a process behind. The shell then waits for input, as it would for a stalled disk. */
const SHELL = "sh -c 'sleep 60 & echo $$ $!; read line'; status=$?; read line; exit $status";

test.runIf(process.platform === "linux").each([
  { hasEnded: true, exit: [0, null], killed: [] },
  { hasEnded: false, exit: [null, "SIGKILL"], killed: ["a"] },
])("the watchdog spares only the shell of a task that has ended by itself: $hasEnded", async (each) => {
  const shell = spawn("sh", ["-c", SHELL], { detached: true });
  const [first, exited] = [identify(shell.pid!)!, once(shell, "exit")];
  onTestFinished(() => void sendToGroup(first, 9));
  const pids = String(await once(shell.stdout, "data")).split(" ");
  const [member, leftover] = pids.map((pid) => identify(Number(pid)));
  if (each.hasEnded) {
    shell.stdin.write("\n");
    await eventually("the task has ended", () => !isSame(member!));
  }
  const watchdog = new Watchdog();
  watchdog.guard([{ runId: "a", deadlineMs: 0, processes: { kind: "group", first, member } }]);
  const killed = watchdog.killOverdue(1);
  await eventually("the leftover was killed", () => !isSame(leftover!));
  shell.stdin.destroy();
  expect([await exited, killed]).toEqual([each.exit, each.killed]);
});
