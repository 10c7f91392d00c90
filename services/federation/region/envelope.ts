/** The framing of requests and answers on a stream: a header, followed by the body in chunks. */
import type { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";
import { fromWireFailure, MESSAGE_BYTES_MAX, PART_BYTES, toWireFailure, WireFailure } from "#core/rpc";
import { int, ref, struct, text } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";

export const RequestHead = struct("RegionRequestHead", { name: text(1), bodyBytes: int(2), timeoutMs: int(3) });
const AnswerHead = struct("RegionAnswerHead", {
  bodyBytes: int(1),
  failure: ref(2, () => WireFailure, { nullable: true }),
});

type Messages = AsyncIterator<Uint8Array, undefined>;

export function withinLimit(name: string, body: Uint8Array): Result<Uint8Array> {
  if (body.length <= MESSAGE_BYTES_MAX) return ok(body);
  return err("too_large", `the message ${name} has ${body.length} bytes, and at most ${MESSAGE_BYTES_MAX} are allowed`);
}

export function writeBody(stream: Duplex, body: Uint8Array): void {
  for (let at = 0; at < body.length; at += PART_BYTES) stream.write(body.subarray(at, at + PART_BYTES));
}

export function writeAnswer(stream: Duplex, answer: Result<Uint8Array>): void {
  if (!stream.writable) return;
  const body = answer.ok ? answer.value : new Uint8Array(0);
  const failure = answer.ok ? null : toWireFailure(answer.failure);
  stream.write(encodeBinary(AnswerHead, { bodyBytes: body.length, failure }));
  writeBody(stream, body);
  stream.end();
}

export function messagesOf(stream: Duplex): Messages {
  return stream[Symbol.asyncIterator]() as Messages;
}

/** Returns the next message, or undefined if the stream has ended or failed. */
export function nextOf(messages: Messages): Promise<Uint8Array | undefined> {
  return messages.next().then(
    ({ value }) => value,
    () => undefined,
  );
}

/** Reads the chunks of a body. Returns undefined unless they add up to exactly `bodyBytes`. */
export async function readBody(messages: Messages, bodyBytes: number): Promise<Uint8Array | undefined> {
  if (bodyBytes < 0 || bodyBytes > MESSAGE_BYTES_MAX) return undefined;
  const body = new Uint8Array(bodyBytes);
  for (let at = 0; at < bodyBytes; ) {
    const part = await nextOf(messages);
    if (!part || at + part.length > bodyBytes) return undefined;
    body.set(part, at);
    at += part.length;
  }
  return body;
}

/** Returns undefined if no complete answer arrives. */
export async function readAnswer(stream: Duplex): Promise<Result<Uint8Array> | undefined> {
  const messages = messagesOf(stream);
  const first = await nextOf(messages);
  const head = first && decodeBinary(AnswerHead, first);
  if (!head?.ok) return undefined;
  if (head.value.failure) return { ok: false, failure: fromWireFailure(head.value.failure) };
  const body = await readBody(messages, head.value.bodyBytes);
  return body && ok(body);
}
