import type { WebSocket } from "ws";
import {
  err,
  type Failure,
  failure,
  failureOf,
  httpStatus,
  ok,
  type Result,
  type TimerHandle,
  type Timers,
} from "#core/base";
import { type AnswerFrame, COMMAND_INPUTS_MAX, commandChannels, type CommandInput, type NodeAnswer } from "#core/rpc";
import { parseJson } from "#core/wire";

/** The interval between pings. Sending one also detects a dead connection while the socket is paused. */
const PING_MS = 3000;
/** A caller that sends nothing during this many pings, not even a pong, counts as gone. */
const SILENT_PINGS_MAX = 20;
/**
 * The maximum time to wait for the size of the terminal, which callers normally send at once. The command starts only
 * afterwards, because it would otherwise see a wrong size.
 */
const SIZE_WAIT_MS = 1000;
const DEFAULT_SIZE = { rows: 24, columns: 80 };
const SIDE_MAX = 0xffff;
/** The close codes and the limit for the reason are those of RFC 6455, sections 7.4.1 and 5.5. */
const NORMAL_CLOSURE = 1000;
const POLICY_VIOLATION = 1008;
const INTERNAL_ERROR = 1011;
const REASON_BYTES_MAX = 123;

export interface CommandSocketOptions {
  readonly hasTerminal: boolean;
  readonly expectsHandshake: boolean;
  readonly start: (terminal: CommandInput["size"], signal: AbortSignal) => Promise<Result<NodeAnswer>>;
  readonly timers: Timers;
}

/** A message from the caller. Nothing about it has been checked yet. */
interface CallerMessage {
  readonly version?: unknown;
  readonly stdin?: { readonly data?: unknown; readonly close?: unknown } | null;
  readonly tty_size?: { readonly height?: unknown; readonly width?: unknown } | null;
}

/** Connects a WebSocket to a command on a node. docs/access.md describes the messages. */
export class CommandSocket {
  readonly #socket: WebSocket;
  readonly #options: CommandSocketOptions;
  readonly #closed = new AbortController();
  /** The inputs for which the node has no room yet. While there are any, the socket is not read. */
  readonly #waiting: CommandInput[] = [];
  #answer: NodeAnswer | undefined;
  #room = 0;
  #stage: "handshake" | "size" | "started" = "handshake";
  #silentPings = 0;
  #nextPing: TimerHandle | undefined;

  constructor(socket: WebSocket, options: CommandSocketOptions) {
    this.#socket = socket;
    this.#options = options;
  }

  serve(): void {
    this.#socket
      .on("message", (bytes: Buffer) => this.#received(bytes.toString("utf8")))
      .on("pong", () => (this.#silentPings = 0))
      .on("error", () => this.#stop())
      .on("close", () => this.#stop());
    this.#ping();
    if (!this.#options.expectsHandshake) this.#prepare();
  }

  #prepare(): void {
    this.#stage = "size";
    if (this.#options.hasTerminal) this.#options.timers.after(SIZE_WAIT_MS, () => this.#start(DEFAULT_SIZE));
    else this.#start(null);
  }

  #start(terminal: CommandInput["size"]): void {
    if (this.#stage === "started") return;
    this.#stage = "started";
    void this.#run(terminal).then(
      (ended) => (ended.ok ? this.#close() : this.#fail(ended.failure)),
      (error: unknown) => this.#fail(failureOf(error)),
    );
  }

  async #run(terminal: CommandInput["size"]): Promise<Result<void>> {
    const answer = await this.#options.start(terminal, this.#closed.signal);
    if (!answer.ok) return answer;
    this.#answer = answer.value;
    this.#passOn(COMMAND_INPUTS_MAX);
    let hasExited = false;
    for await (const frame of answer.value.frames) {
      if (frame.file === commandChannels.taken) this.#passOn(1);
      else await new Promise((resolve) => this.#socket.send(JSON.stringify(messageOf(frame)), resolve));
      hasExited = frame.file === commandChannels.exit;
    }
    return hasExited ? ok(undefined) : err("unavailable", "the connection to the node broke");
  }

  #received(text: string): void {
    if (this.#closed.signal.aborted) return;
    this.#silentPings = 0;
    const parsed = parseJson(text);
    if (!parsed.ok) return this.#fail(failure("bad_request", `a message is not JSON: ${parsed.failure.message}`));
    const message = (parsed.value ?? {}) as CallerMessage;
    if (this.#stage === "handshake")
      return message.version === 1
        ? this.#prepare()
        : this.#fail(failure("bad_request", "the handshake must have version 1"));
    const input = inputOf(message);
    if (input.size) this.#start(input.size);
    if (input.data || input.isLast || input.size) this.#waiting.push(input);
    this.#passOn(0);
  }

  #passOn(moreRoom: number): void {
    const inputs = this.#waiting.splice(0, this.#room + moreRoom);
    this.#room += moreRoom - inputs.length;
    for (const input of inputs) this.#answer?.send?.(input);
    if (this.#waiting.length > 0) this.#socket.pause();
    else this.#socket.resume();
  }

  #ping(): void {
    if (!this.#socket.isPaused && ++this.#silentPings > SILENT_PINGS_MAX) return this.#socket.terminate();
    if (this.#socket.bufferedAmount === 0) this.#socket.ping();
    this.#nextPing = this.#options.timers.after(PING_MS, () => this.#ping());
  }

  #fail(reason: Failure): void {
    this.#stop();
    closeWithFailure(this.#socket, reason);
  }

  #close(): void {
    this.#stop();
    this.#socket.resume();
    this.#socket.close(NORMAL_CLOSURE, "");
  }

  #stop(): void {
    this.#nextPing?.cancel();
    this.#closed.abort();
  }
}

/**
 * Closes a WebSocket with an error. The reason of a close frame is too short for most errors, so the full error is
 * first sent in a message, which clients other than Drover's ignore.
 */
export function closeWithFailure(socket: WebSocket, { code, message, hint }: Failure): void {
  const reason = Buffer.alloc(REASON_BYTES_MAX);
  socket.send(JSON.stringify({ error: { message, hint } }));
  socket.resume();
  socket.close(
    httpStatus(code) >= 500 ? INTERNAL_ERROR : POLICY_VIOLATION,
    reason.toString("utf8", 0, reason.write(message)),
  );
}

function inputOf({ stdin, tty_size: size }: CallerMessage): CommandInput {
  const [rows, columns] = [size?.height, size?.width];
  return {
    data: typeof stdin?.data === "string" ? Buffer.from(stdin.data, "base64") : null,
    isLast: stdin?.close === true,
    size: isSide(rows) && isSide(columns) ? { rows, columns } : null,
  };
}

function isSide(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value > 0 && value <= SIDE_MAX;
}

function messageOf({ file, offset, data }: AnswerFrame): object {
  if (file === commandChannels.exit) return { exited: true, result: { exit_code: offset } };
  const output = { data: Buffer.from(data ?? []).toString("base64") };
  return file === commandChannels.stderr ? { stderr: output } : { stdout: output };
}
