import { setMaxListeners } from "node:events";
import { err, failure, FailureError, ok, orThrow, type Random, type Result, type Timers, uuidFrom } from "#core/base";
import {
  COMMAND_INPUTS_MAX,
  CommandInput,
  decodeCallUp,
  type FileFrame,
  fromWireFailure,
  type NodeAnswer,
  OpenRequest,
} from "#core/rpc";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import type { ByteStream } from "./byte-stream.ts";

/** The time within which a node must answer a request by calling back. */
const CALL_BACK_TIMEOUT_MS = 10_000;
/** The maximum number of requests that may wait for an answer, across all nodes. */
const OWED_MAX = 4_096;

type Answer = Result<NodeAnswer>;
type Settle = (call: Result<ByteStream>) => void;

interface Limits {
  /** Aborted when the caller gives up. */
  readonly signal: AbortSignal;
  /** Aborted when the stream of the node has ended. */
  readonly ended: AbortSignal;
}

/** Tracks the unanswered requests to nodes. A node answers a request by opening a new gRPC call to the server. */
export class NodeCalls {
  readonly #owed = new Map<string, Settle>();
  readonly #random: Random;
  readonly #timers: Timers;

  constructor({ random, timers }: { readonly random: Random; readonly timers: Timers }) {
    this.#random = random;
    this.#timers = timers;
  }

  /**
   * Asks a node. `send` sends the request and returns false if the node cannot be reached. Resolves with the answer of
   * the node, or fails as soon as the caller gives up or the stream of the node ends.
   */
  ask(
    send: (open: OpenRequest) => boolean,
    nodeRequest: Partial<OpenRequest>,
    { signal, ended }: Limits,
  ): Promise<Answer> {
    if (this.#owed.size >= OWED_MAX)
      return Promise.resolve(err("too_many", "too many requests wait for nodes", { hint: "try again in a moment" }));
    if (signal.aborted) return Promise.resolve(err("cancelled", "the caller hung up"));
    const requestId = uuidFrom(this.#random);
    return new Promise((resolve) => {
      const timeout = this.#timers.after(CALL_BACK_TIMEOUT_MS, () =>
        settle(
          unanswered("timeout", `the node did not call back within ${CALL_BACK_TIMEOUT_MS / 1000} s`, nodeRequest),
        ),
      );
      const onAbort = (): void => settle(err("cancelled", "the caller hung up"));
      const onEnd = (): void => settle(unanswered("no_path", "No path to node", nodeRequest));
      const settle: Settle = (call) => {
        timeout.cancel();
        signal.removeEventListener("abort", onAbort);
        ended.removeEventListener("abort", onEnd);
        if (this.#owed.delete(requestId)) resolve(call.ok ? ok(answerOn(call.value, signal)) : call);
      };
      this.#owed.set(requestId, settle);
      signal.addEventListener("abort", onAbort, { once: true });
      // All requests to a node listen to this signal. By default, Node.js warns of a leak beyond ten listeners.
      setMaxListeners(OWED_MAX, ended);
      ended.addEventListener("abort", onEnd, { once: true });
      if (!send(empty(OpenRequest, { ...nodeRequest, requestId, remainingMs: CALL_BACK_TIMEOUT_MS })))
        settle(err("no_path", "No path to node"));
    });
  }

  /**
   * Accepts a call from a node. Its first message names the request that it answers. If nobody waits for that answer,
   * the call is ended.
   */
  accept(stream: ByteStream): void {
    stream.on("error", () => undefined);
    stream.once("data", (bytes: Buffer) => {
      stream.pause();
      const first = decodeCallUp(bytes);
      const settle = first.ok ? this.#owed.get(first.value.requestId) : undefined;
      if (!first.ok || !settle) return void stream.end();
      if (!first.value.failure) return settle(ok(stream));
      settle({ ok: false, failure: fromWireFailure(first.value.failure) });
      stream.end();
    });
  }
}

/** Returns the failure for a request that was sent. The node may have carried it out, or may still do so. */
function unanswered(code: "timeout" | "no_path", message: string, request: Partial<OpenRequest>): Result<never> {
  const evidence = evidenceOf(request);
  if (evidence === undefined) return err(code, message);
  return err(code, `${message}; the request may or may not take effect`, {
    hint: `look at ${evidence} before you repeat the request`,
  });
}

/** Says where a user can see the effect of an action. Returns undefined for reads and for what is safe to repeat. */
function evidenceOf({ restart, signal, pause, exec, meta }: Partial<OpenRequest>): string | undefined {
  if (restart || signal || pause?.state) return "the events of the tasks in `drover alloc status`";
  if (exec) return "the effects of the command";
  const changesMeta = Object.keys(meta?.set ?? {}).length > 0 || (meta?.unset ?? []).length > 0;
  return changesMeta ? "the output of `drover node meta read`" : undefined;
}

/**
 * Wraps a node's call as an answer. The call is cancelled as soon as the caller gives up, because a command without
 * output would otherwise run forever.
 */
function answerOn(stream: ByteStream, signal: AbortSignal): NodeAnswer {
  // Each answer has an HTTP request, and those are limited. With a quota, slow readers would cut off all others.
  stream.exemptBacklog();
  const cancel = (): void => void stream.destroy();
  signal.addEventListener("abort", cancel, { once: true });
  stream.once("close", () => signal.removeEventListener("abort", cancel));
  const send = (input: CommandInput): void => {
    // A node could confirm input without reading it, which would then pile up here.
    if (stream.writableLength > 2 * COMMAND_INPUTS_MAX) cancel();
    else if (stream.writable) stream.write(Buffer.from(encodeBinary(CommandInput, input)));
  };
  return { frames: framesOf(stream, signal), send };
}

/** Reads the frames that a node sends, until the node ends the stream or the reader stops. */
async function* framesOf(stream: ByteStream, signal: AbortSignal): AsyncGenerator<FileFrame> {
  try {
    for await (const bytes of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const message = orThrow(decodeCallUp(bytes));
      if (message.failure) throw new FailureError(fromWireFailure(message.failure));
      if (message.frame) yield message.frame;
    }
    if (stream.refusal)
      throw new FailureError(failure("unavailable", `the node's answer was cut off: ${stream.refusal}`));
  } catch (error) {
    if (error instanceof FailureError) throw error;
    if (!signal.aborted) throw new FailureError(failure("unavailable", "the connection to the node broke"));
  } finally {
    if (stream.readableEnded) stream.end();
    else stream.destroy();
  }
}
