import { once } from "node:events";
import { PassThrough, Readable, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { Driver, type ExecTaskStreamingResponse, type ExitResult } from "#plugin-protocol/driver";
import type { Channel } from "./channel.ts";

/** The exit code of a command whose end is unknown, as with ssh. */
const UNKNOWN_EXIT = 255;

/** Runs a command inside a task. Scripts use the plain call, because many plugins do not offer the stream. */
export async function execInTask(
  channel: Channel,
  taskId: string,
  request: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const { command, scriptTimeoutMs } = request;
  if (scriptTimeoutMs === undefined) return execStreaming(channel, taskId, request, signal);
  const script = { taskId, command: [...command], timeout: durationFromMs(Math.ceil(scriptTimeoutMs)) };
  const answer = await channel.call(Driver.method.execTask, script, { timeoutMs: Infinity, signal });
  if (!answer.ok) return answer;
  const [stdout, stderr] = [readable(answer.value.stdout), readable(answer.value.stderr)];
  const exited = Promise.allSettled([finished(stdout), finished(stderr)]).then(() => codeOf(answer.value.result));
  return ok({ stdin: new PassThrough().resume(), stdout, stderr, exited, resize: () => undefined });
}

function execStreaming(
  channel: Channel,
  taskId: string,
  { command, terminal }: ExecRequest,
  signal: AbortSignal,
): Result<ExecSession> {
  const opened = channel.talk(Driver.method.execTaskStreaming, signal);
  if (!opened.ok) return opened;
  const call = opened.value;
  const resize = (height: number, width: number): void => void call.write({ ttySize: { height, width } });
  call.write({ setup: { taskId, command: [...command], tty: terminal !== undefined } });
  if (terminal) resize(terminal.rows, terminal.columns);
  const stdin = new Writable({
    write: (data: Buffer, _encoding, done) => void call.write({ stdin: { data } }, () => done()),
    final: (done) => void call.write({ stdin: { close: true } }, () => done()),
  });
  const outputs = { stdout: new PassThrough(), stderr: new PassThrough() };
  const exited = copyOutput(call, outputs, signal).finally(() => call.cancel());
  return ok({ stdin, ...outputs, resize, exited });
}

async function copyOutput(
  messages: AsyncIterable<ExecTaskStreamingResponse>,
  outputs: Readonly<Record<"stdout" | "stderr", PassThrough>>,
  signal: AbortSignal,
): Promise<number> {
  try {
    for await (const message of messages) {
      for (const name of ["stdout", "stderr"] as const) {
        const data = message[name]?.data;
        if (data?.length && !outputs[name].write(data)) await once(outputs[name], "drain", { signal });
      }
      if (message.exited) return codeOf(message.result);
    }
  } catch (thrown) {
    if (outputs.stderr.writable) outputs.stderr.write(`the plugin ended the command: ${failureOf(thrown).message}\n`);
  } finally {
    outputs.stdout.end();
    outputs.stderr.end();
  }
  return UNKNOWN_EXIT;
}

function readable(bytes: Uint8Array): Readable {
  return Readable.from(bytes.length > 0 ? [Buffer.from(bytes)] : []);
}

function codeOf(result: ExitResult | undefined): number {
  return result?.signal ? 128 + result.signal : (result?.exitCode ?? 0);
}
