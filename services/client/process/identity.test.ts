import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { eventually } from "#test/clients";
import { identify } from "./identity.ts";
import { sendSignal } from "./signals.ts";
import { processStat } from "./stat.ts";

const canRun = process.platform === "linux" && spawnSync("python3", ["-c", "import ctypes"]).status === 0;
const PROGRAM = `import ctypes, sys, threading, time
threading.Thread(target=time.sleep, args=[60]).start()
sys.stdin.read()
ctypes.CDLL(None).pthread_exit(0)`;

test.runIf(canRun)("a process whose first thread has ended is still alive and can be killed", async () => {
  const child = spawn("python3", ["-c", PROGRAM]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const identity = identify(child.pid!)!;
  child.stdin.end();
  await eventually("the first thread has ended", () => processStat(identity.pid)?.hasEnded);
  expect(sendSignal(identity, 9).ok).toBe(true);
  expect(await once(child, "exit")).toEqual([null, "SIGKILL"]);
});
