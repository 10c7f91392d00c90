import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { pinInside } from "#client/confined";
import { type TaskConnection, TaskSockets } from "#client/sockets";
import { GUEST_AGENT_SOCKET } from "./arguments.ts";

const ANSWER_MS = 30_000;
const ANSWER_LENGTH_MAX = 256 * 1024;
/**
 * An idle connection is closed after this time, because QEMU serves only one at a time and other programs may need it.
 */
const IDLE_MS = 1_000;
const POLL_MS_MIN = 5;
const POLL_MS_MAX = 100;
/** This byte makes the guest agent discard the unfinished request of an earlier connection. */
const RESET = Buffer.of(0xff);

interface Answer {
  readonly id?: string;
  readonly return?: Readonly<Record<string, unknown>>;
  readonly error?: { readonly desc: string };
}

export interface GuestScript {
  /** The text of the script, followed by its parameters from `$0` on. */
  readonly words: readonly string[];
  readonly input?: Buffer;
  readonly hasOutput?: boolean;
}

/**
 * Runs shell scripts in a virtual machine. The job controls the other end, so no answer is trusted. See
 * https://www.qemu.org/docs/master/interop/qemu-ga-ref.html.
 */
export class GuestAgent {
  readonly #pid: number;
  readonly #sockets = new TaskSockets();
  readonly #waiting = new Map<string, (answer: Answer) => void>();
  /**
   * The queue of requests. Only the first one has been sent, because a request can get lost if another one follows
   * before its answer.
   */
  #requests: string[] = [];
  #socket: TaskConnection | undefined;

  constructor(qemuPid: number) {
    this.#pid = qemuPid;
  }

  /** Runs a script and waits until it exits. Rejects if the guest agent fails or `signal` aborts. */
  async run(
    { words, input, hasOutput = false }: GuestScript,
    signal: AbortSignal,
  ): Promise<{ code: number; output: Buffer }> {
    signal.throwIfAborted();
    const streams = { "input-data": input?.toString("base64"), "capture-output": hasOutput };
    const { pid } = await this.#call("guest-exec", { path: "/bin/sh", arg: ["-c", ...words], ...streams });
    for (let delayMs = POLL_MS_MIN; ; delayMs = Math.min(2 * delayMs, POLL_MS_MAX)) {
      await sleep(delayMs, undefined, { signal });
      const {
        exited,
        exitcode,
        signal: killer,
        "out-data": data,
      } = await this.#call("guest-exec-status", { pid: Number(pid) });
      if (exited !== true) continue;
      const code = Number(exitcode ?? 128 + Number(killer)) & 0xff;
      return { code, output: Buffer.from(typeof data === "string" ? data : "", "base64") };
    }
  }

  #call(execute: string, args: object): Promise<NonNullable<Answer["return"]>> {
    return new Promise((resolve, reject) => {
      const [socket, id] = [(this.#socket ??= this.#connect()), randomUUID()];
      const timer = setTimeout(
        () => this.#hangUp("the guest agent does not answer; start qemu-guest-agent in the machine"),
        ANSWER_MS,
      );
      this.#waiting.set(id, (answer) => {
        if (answer.return) resolve(answer.return);
        else reject(new Error(answer.error?.desc));
        clearTimeout(timer);
        this.#waiting.delete(id);
        this.#sendNext();
      });
      const request = `${JSON.stringify({ execute, arguments: args, id })}\n`;
      if (this.#requests.push(request) === 1) socket.write(request);
    });
  }

  #sendNext(): void {
    this.#requests.shift();
    const [next] = this.#requests;
    if (next !== undefined) this.#socket?.write(next);
  }

  /**
   * Connects to the guest agent. The socket file is pinned, because the task could replace it with a link to any socket
   * of the node.
   */
  #connect(): TaskConnection {
    const pinned = pinInside(`/proc/${this.#pid}/cwd/`, GUEST_AGENT_SOCKET);
    if (!pinned.ok) throw new Error("it has no socket for a guest agent; set guest_agent = true in the task's config");
    using file = pinned.value;
    const socket = this.#sockets.connect(file.path);
    socket.on("timeout", () => this.#waiting.size === 0 && this.#hangUp("")).setTimeout(IDLE_MS);
    socket.write(RESET);
    const lost = (): void => {
      if (this.#socket === socket) this.#hangUp("the connection to the guest agent has broken; try again");
    };
    void this.#listen(socket).then(lost, lost);
    return socket;
  }

  /**
   * Delivers the guest agent's answers. Late answers to an earlier connection are skipped, up to a limit, so that a
   * guest cannot keep the node busy forever.
   */
  async #listen(socket: TaskConnection): Promise<void> {
    let [unfinished, skippedLength] = ["", 0];
    for await (const chunk of socket.setEncoding("latin1")) {
      const lines = (unfinished + String(chunk)).split("\n");
      unfinished = lines.pop() ?? "";
      for (const line of lines) {
        const answer = JSON.parse(line) as Answer;
        const deliver = this.#waiting.get(answer.id ?? "");
        if (deliver) deliver(answer);
        else skippedLength += line.length;
      }
      if (unfinished.length + skippedLength > ANSWER_LENGTH_MAX) return;
    }
  }

  #hangUp(reason: string): void {
    this.#socket?.destroy();
    this.#socket = undefined;
    this.#requests = [];
    for (const deliver of this.#waiting.values()) deliver({ error: { desc: reason } });
  }
}
