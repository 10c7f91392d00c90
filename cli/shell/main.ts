import { writeSync } from "node:fs";
import { isatty } from "node:tty";
import { runCommand } from "./run.ts";
import type { Command } from "./command.ts";
import { forTerminal } from "./terminal-text.ts";

/** The exit code that a shell reports for a program that SIGPIPE has ended. Node ignores that signal. */
const EXIT_OUTPUT_CLOSED = 141;
/** An interrupted command first waits for the writes that it has sent, and says so after this time. */
const INTERRUPT_NOTICE_MS = 1000;

/** Runs a command in this process. The command uses the process's streams, and its result is the exit code. */
export async function runProcess(command: Command, argv: readonly string[], program: string): Promise<void> {
  const controller = new AbortController();
  if (!command.handlesSignals) endAtSecondInterrupt(controller);
  process.stdout.on("error", command.handlesSignals ? () => undefined : leaveAfterFailedWrite);
  const code = await runCommand(command, argv, {
    program,
    env: process.env,
    signal: controller.signal,
    io: {
      out: (text) => writeAll(1, text, leaveWithReason),
      // A long-running command, such as the agent, must start even if its log is on a full disk.
      err: (text) => writeAll(2, text, command.handlesSignals ? () => undefined : leaveWithReason),
      readAll,
      isTerminal: process.stdout.isTTY,
    },
  });
  // A command that handles signals is long-running, and has closed everything by now. Exit explicitly, so that a
  // forgotten timer cannot keep the process alive.
  if (command.handlesSignals) process.exit(code);
  process.exitCode = code;
}

function endAtSecondInterrupt(controller: AbortController): void {
  process.once("SIGINT", () => {
    controller.abort();
    process.once("SIGINT", () => process.exit(130));
    const explain = (): void =>
      writeAll(
        2,
        "\nStill waiting. What was already sent may take effect. Press Ctrl-C again to quit at once.\n",
        () => undefined,
      );
    if (process.stderr.isTTY) setTimeout(explain, INTERRUPT_NOTICE_MS).unref();
  });
}

/** Writes synchronously, so that no output is lost when the process exits. If a pipe is full, the function waits. */
function writeAll(descriptor: number, text: string | Uint8Array, onFailure: (error: Error) => void): void {
  const bytes = typeof text === "string" ? Buffer.from(isatty(descriptor) ? forTerminal(text) : text) : text;
  for (let at = 0; at < bytes.length; ) {
    try {
      at += writeSync(descriptor, bytes, at);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "EPIPE") leaveQuietly();
      if (code !== "EAGAIN") return onFailure(error as Error);
    }
  }
}

function leaveAfterFailedWrite(error: NodeJS.ErrnoException): never {
  return error.code === "EPIPE" ? leaveQuietly() : leaveWithReason(error);
}

/** Ends a command whose output nobody reads any more. Its work may be unfinished, so it must not report success. */
function leaveQuietly(): never {
  process.exit(EXIT_OUTPUT_CLOSED);
}

function leaveWithReason({ message }: Error): never {
  const hint = "check the disk or the device that the output is redirected to";
  writeAll(2, `Cannot write the output: ${message}\nhint: ${hint}\n`, () => undefined);
  process.exit(1);
}

async function readAll(): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of process.stdin) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString("utf8");
}
