import { spawnSync } from "node:child_process";
import { isatty } from "node:tty";
import type { WebSocket } from "ws";
import { err, ok, type Result } from "#core/base";
import { type Context, fail, failUsage } from "./context.ts";
import { Escapes } from "./escapes.ts";
import type { Flag } from "./flags.ts";

/**
 * The interval of heartbeats. The socket is paused while output is being written, and then answers no pings. If writing
 * is slow, only heartbeats show the agent that the caller is still there.
 */
const HEARTBEAT_MS = 10_000;
const EXIT_INTERRUPTED = 130;
const FAILED = "failed to exec into task: ";

/** The options of the commands that run something inside a task. */
export const commandFlags: readonly Flag[] = [
  {
    name: "e",
    type: "text",
    value: "character",
    help: "The escape character, or none. Type it and then a dot at the beginning of a line to end the session. Default ~.",
  },
  { name: "i", type: "bool", help: "Passes the standard input to the command. Default true." },
  {
    name: "t",
    type: "bool",
    help: "Gives the command a terminal. Default true if the input and the output are terminals.",
  },
];

interface AgentMessage {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly exited?: boolean;
  readonly result?: { readonly exit_code?: number };
  readonly error?: { readonly message: string; readonly hint?: string };
}

/** Connects the streams of this process to a command inside a task, and returns the exit code of that command. */
export async function runRemoteCommand(context: Context, pathOf: (hasTerminal: boolean) => string): Promise<number> {
  const { flags } = context;
  const hasInput = !flags.has("i") || flags.bool("i");
  const hasTerminal = flags.has("t") ? flags.bool("t") : hasInput && isatty(0) && isatty(1);
  const escape = flags.text("e") ?? "~";
  if (hasTerminal && !hasInput) return failUsage(context, "-i must be enabled if running with tty");
  if (escape !== "none" && Buffer.byteLength(escape) !== 1)
    return failUsage(context, "-e requires 'none' or a single character");
  const socket = await context.openSocket(pathOf(hasTerminal));
  if (!socket.ok) return fail(context, FAILED, socket.failure);
  const command = new RemoteCommand(socket.value);
  if (hasTerminal) command.shareTerminal(escape === "none" ? undefined : new Escapes(escape.charCodeAt(0)));
  const ended = await command.run(hasInput, context.signal);
  return ended.ok ? ended.value : fail(context, FAILED, ended.failure);
}

class RemoteCommand {
  readonly #socket: WebSocket;
  #escapes: Escapes | undefined;
  #result: Result<number> | undefined;
  #unfinishedWrites = 0;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  /**
   * Reports the size of the local terminal and switches it to raw mode. Keys such as Ctrl-C then reach the remote
   * terminal, which turns them into signals.
   */
  shareTerminal(escapes: Escapes | undefined): void {
    const { stdin, stdout } = process;
    const sendSize = (): void => this.#send({ tty_size: { height: stdout.rows || 24, width: stdout.columns || 80 } });
    stdout.on("resize", sendSize);
    sendSize();
    if (!stdin.isTTY) return;
    this.#escapes = escapes;
    stdin.setRawMode(true);
    // The raw mode of Node still adds a carriage return to each line feed, which garbles full-screen programs.
    spawnSync("stty", ["-opost"], { stdio: ["inherit", "ignore", "ignore"] });
    this.#socket.once("close", () => stdin.setRawMode(false));
  }

  async run(hasInput: boolean, signal: AbortSignal): Promise<Result<number>> {
    const heartbeats = setInterval(() => this.#send({}), HEARTBEAT_MS);
    const endInput = (): void => this.#send({ stdin: { close: true } });
    if (hasInput)
      process.stdin
        .on("data", (bytes: Buffer) => this.#typed(bytes))
        .on("end", endInput)
        .on("error", endInput);
    else endInput();
    if (signal.aborted) this.#end(ok(EXIT_INTERRUPTED));
    signal.addEventListener("abort", () => this.#end(ok(EXIT_INTERRUPTED)));
    this.#socket.on("message", (bytes: Buffer) => this.#received(JSON.parse(bytes.toString()) as AgentMessage));
    this.#socket.resume();
    const reason = await new Promise<string>((resolve) =>
      this.#socket.once("close", (_code, text) => resolve(text.toString())),
    );
    clearInterval(heartbeats);
    if (hasInput) process.stdin.destroy();
    return (
      this.#result ?? err("unavailable", reason || "the connection to the agent broke, which has ended the command")
    );
  }

  #typed(typed: Buffer): void {
    const bytes = this.#escapes ? this.#escapes.filter(typed) : typed;
    if (bytes === undefined) {
      process.stderr.write("\r\nConnection closed\r\n");
      return this.#end(ok(0));
    }
    // Pause the input until these bytes are sent, unless escape sequences are enabled. Those must work even if the
    // connection hangs.
    if (!this.#escapes) process.stdin.pause();
    this.#send({ stdin: { data: bytes.toString("base64") } }, () => process.stdin.resume());
  }

  #received({ stdout, stderr, exited, result, error }: AgentMessage): void {
    if (stdout?.data) this.#print(process.stdout, stdout.data);
    if (stderr?.data) this.#print(process.stderr, stderr.data);
    if (error) this.#end(err("internal", error.message, { hint: error.hint }));
    if (exited) this.#end(ok(result?.exit_code ?? 0));
  }

  #print(output: NodeJS.WriteStream, base64: string): void {
    this.#unfinishedWrites++;
    this.#socket.pause();
    output.write(Buffer.from(base64, "base64"), () => {
      if (--this.#unfinishedWrites === 0) this.#socket.resume();
    });
  }

  #send(message: object, sent?: () => void): void {
    this.#socket.send(JSON.stringify(message), sent);
  }

  #end(result: Result<number>): void {
    this.#result ??= result;
    this.#socket.terminate();
  }
}
