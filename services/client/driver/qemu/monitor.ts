import { addAbortSignal } from "node:stream";
import { pinInside } from "#client/confined";
import { TaskSockets } from "#client/sockets";
import { MONITOR_SOCKET } from "./arguments.ts";

const ANSWER_MS = 5_000;
const ANSWER_CHARACTERS_MAX = 16_384;
/** The monitor echoes a command, and prints its prompt again when it has carried it out. */
const DONE = /system_powerdown[^]*\(qemu\)/;

/**
 * Presses the power button of the machine that the process `pid` runs. Returns false if the machine has no monitor. The
 * socket is pinned, because the task could replace it with a link to any socket of the node.
 */
export async function pressPowerButton(pid: number): Promise<boolean> {
  const pinned = pinInside(`/proc/${pid}/cwd/`, MONITOR_SOCKET);
  if (!pinned.ok) return false;
  using file = pinned.value;
  const socket = addAbortSignal(AbortSignal.timeout(ANSWER_MS), new TaskSockets().connect(file.path));
  socket.write("system_powerdown\n");
  let answer = "";
  try {
    for await (const chunk of socket) {
      answer += String(chunk);
      if (answer.length > ANSWER_CHARACTERS_MAX || DONE.test(answer)) return true;
    }
    return false;
  } catch (error) {
    // A busy QEMU will still read the command later. If it does not, it is killed after the task's kill_timeout.
    return (error as Error).name === "AbortError";
  }
}
