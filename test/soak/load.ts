import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";

/** Keeps one processor busy. The script exits when its parent is gone, even if the parent was killed. */
const SCRIPT = "const parent = process.ppid; while (process.ppid === parent) for (let i = 0; i < 1e7; i++);";

/** Keeps all processors of the machine busy until it is disposed of. */
export function keepProcessorsBusy(): Disposable {
  const children = Array.from({ length: availableParallelism() }, () =>
    spawn(process.execPath, ["-e", SCRIPT], { stdio: "ignore" }),
  );
  return { [Symbol.dispose]: () => children.forEach((child) => child.kill("SIGKILL")) };
}
