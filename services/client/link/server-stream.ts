import { err, failure, type Failure, ok, type Result, type Timers } from "#core/base";
import {
  fromWireFailure,
  isAnsweredInOrder,
  MESSAGE_BYTES_MAX,
  NODE_STREAM_VERSION,
  NodeDown,
  NodeUp,
} from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { type ByteStream, reasonOf } from "./connection.ts";

/** The time within which a server must answer. Otherwise it counts as gone. */
const CALL_TIMEOUT_MS = 10_000;
/** The maximum number of calls that may wait for an answer. */
const CALLS_MAX = 64;
const WRONG_PORT = { hint: "this may be the HTTP port; client.servers needs the RPC port, 4647 by default" };

/** Called for messages that are not answers, and at the end of the stream. */
export interface ServerStreamHooks {
  readonly told: (down: NodeDown) => void;
  readonly ended: (reason: Failure) => void;
  /** The server has refused a call, because another agent is connected as this node. */
  readonly taken: (reason: Failure) => void;
}

interface Call {
  readonly settle: (answer: Result<NodeDown>) => void;
  /** Called while allocations are arriving. If the answer has to wait behind them, its time limit begins again. */
  readonly progressed: () => void;
}

/** The node stream to one server. It carries calls with their answers, and messages that the server sends by itself. */
export class ServerStream {
  readonly #stream: ByteStream;
  readonly #address: string;
  readonly #region: string;
  readonly #timers: Timers;
  readonly #hooks: ServerStreamHooks;
  readonly #waiting = new Map<number, Call>();
  readonly #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  #lastCall = 0;
  #isEnded = false;

  constructor(
    stream: ByteStream,
    { address, region, timers }: { readonly address: string; readonly region: string; readonly timers: Timers },
    hooks: ServerStreamHooks,
  ) {
    this.#stream = stream;
    this.#address = address;
    this.#region = region;
    this.#timers = timers;
    this.#hooks = hooks;
    stream.on("data", (bytes: Buffer) => this.#read(bytes));
    stream.on("error", (error: Error) => this.#end(reasonOf(error)));
    stream.on("end", () => this.#end("it ended the stream"));
  }

  /** Sends a request and resolves with its answer. If the server does not answer in time, the stream ends. */
  call(up: Partial<NodeUp>, signal: AbortSignal): Promise<Result<NodeDown>> {
    if (signal.aborted) return Promise.resolve(err("cancelled", "the client is stopping"));
    if (this.#waiting.size >= CALLS_MAX)
      return Promise.resolve(err("too_many", "too many requests to the server are waiting for an answer"));
    const callId = ++this.#lastCall;
    return new Promise((resolve) => {
      const expire = (): void => this.#end(`it gave no answer within ${CALL_TIMEOUT_MS / 1000} s`);
      let timeout = this.#timers.after(CALL_TIMEOUT_MS, expire);
      const progressed = (): void => {
        if (!isAnsweredInOrder(up)) return;
        timeout.cancel();
        timeout = this.#timers.after(CALL_TIMEOUT_MS, expire);
      };
      const onAbort = (): void => settle(err("cancelled", "the client is stopping"));
      const settle: Call["settle"] = (answer) => {
        timeout.cancel();
        signal.removeEventListener("abort", onAbort);
        if (this.#waiting.delete(callId)) resolve(answer);
      };
      this.#waiting.set(callId, { settle, progressed });
      signal.addEventListener("abort", onAbort, { once: true });
      this.#write({ ...up, callId });
    });
  }

  close(reason = "the client is stopping"): void {
    this.#end(reason);
  }

  #write(up: Partial<NodeUp>): void {
    const message = { ...up, version: NODE_STREAM_VERSION, region: this.#region, remainingMs: CALL_TIMEOUT_MS };
    const bytes = encodeBinary(NodeUp, empty(NodeUp, message));
    this.#stream.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  }

  #read(bytes: Buffer): void {
    if (this.#isEnded) return;
    const down = decodeBinary(NodeDown, bytes);
    if (!down.ok) return this.#end(down.failure.message);
    const { callId, failure: refused, piece, isLastPiece, wantsReceipt } = down.value;
    if (piece?.length) return this.#join(piece, isLastPiece);
    if (wantsReceipt) return this.#sendReceipt();
    if (callId === 0) return this.#hooks.told(down.value);
    if (refused && down.value.isNodeTaken) this.#hooks.taken(fromWireFailure(refused));
    // If the answer is too late, nobody waits for it any more.
    this.#waiting.get(callId)?.settle(refused ? { ok: false, failure: fromWireFailure(refused) } : ok(down.value));
  }

  #join(piece: Uint8Array, isLast: boolean): void {
    this.#pieces.push(piece);
    this.#piecesBytes += piece.length;
    if (this.#piecesBytes > MESSAGE_BYTES_MAX)
      return this.#end(`it sent a message of more than ${MESSAGE_BYTES_MAX} bytes`);
    if (!isLast) return;
    this.#piecesBytes = 0;
    this.#read(Buffer.concat(this.#pieces.splice(0)));
  }

  #sendReceipt(): void {
    this.#write({ isReceipt: true });
    for (const { progressed } of this.#waiting.values()) progressed();
  }

  #end(reason: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const lost = failure(
      "unavailable",
      `server ${this.#address}: ${reason}`,
      /protocol error/i.test(reason) ? WRONG_PORT : {},
    );
    for (const { settle } of this.#waiting.values()) settle({ ok: false, failure: lost });
    this.#stream.cancel();
    this.#hooks.ended(lost);
  }
}
