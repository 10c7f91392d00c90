import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { AllocStore } from "#client/alloc";
import { findTool, SupervisorLink } from "#client/supervisor";
import { allocationOf, jobOf, MemoryLogger, realTimers, shellTask } from "#test/clients";

const canMount = process.getuid?.() === 0 && findTool("mkfs.ext4") !== undefined && existsSync("/dev/loop-control");
const RUN_ID = "work-0123abcd-1";
const PROGRESS = { tasks: {}, beganAtMs: 1, isStopping: false, hasOutrun: false };

test.runIf(canMount).each(["is gone", "does not react", "dies after releasing the run"])(
  "the end of a task reaches the disk if the agent %s",
  async (fate) => {
    const cwd = mkdtempSync(join(tmpdir(), "drover-power-"));
    const shell = (line: string) => execFileSync("/bin/sh", ["-ec", line], { cwd });
    const ports = { timers: realTimers, logger: new MemoryLogger() };
    const storeIn = (name: string) => new AllocStore({ ...ports, stateDirectory: join(cwd, name) });
    const linkTo = (name: string) => new SupervisorLink({ ...ports, directory: join(cwd, name, "supervisor") });
    shell("truncate -s 8M disk; mkfs.ext4 -q disk; mkdir live after; mount -o loop disk live; mkfifo go");
    onTestFinished(() => {
      linkTo("live").end();
      shell("umount -l live; umount -q after || true");
      rmSync(cwd, { recursive: true });
    });
    const [store, link] = [storeIn("live"), linkTo("live")];
    const allocation = allocationOf("work", jobOf("job", "batch", [shellTask("main", "true")]));
    store.writeAllocation(allocation);
    store.writeProgress("work", PROGRESS);
    const run = { runId: RUN_ID, command: "/bin/cat", args: ["go"], cwd, env: {}, stdout: null, stderr: null };
    const isReleased = fate === "dies after releasing the run";
    const exited = () => void (isReleased && link.release(RUN_ID).then(() => link.close()));
    onTestFinished(() => link.close());
    orThrow(await link.start(run, { exited }));
    if (fate === "is gone") link.close();
    shell("echo >go");

    // A copy of the image has only what a power failure would leave.
    const survivors = () => {
      shell("umount -q after || true; cp disk copy; mount -o loop copy after");
      return [orThrow(storeIn("after").readAll()), linkTo("after").exitTimeMs(RUN_ID) !== undefined];
    };
    await expect.poll(survivors, { timeout: 8_000 }).toEqual([[{ allocation, progress: PROGRESS }], !isReleased]);
  },
);
