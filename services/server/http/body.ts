import type { IncomingMessage } from "node:http";
import { CallerQuota } from "#core/api";
import type { Timers } from "#core/base";
import { type Reply, text } from "./reply.ts";

/** The maximum total size of the bodies that are being received, for one caller and for all callers together. */
const CALLER_BYTES_MAX = 16 * 1024 * 1024;
const TOTAL_BYTES_MAX = 128 * 1024 * 1024;
/** Every connection may buffer this much anyway, so a waiting body needs quota only for the rest. */
const BUFFERED_BYTES = 64 * 1024;
/** A body must arrive completely within this time. */
const BODY_MS = 30_000;

export const NO_BODY = Buffer.alloc(0);

/** Receives the bodies of requests, and limits their size, their duration and the memory that all of them use. */
export class Bodies {
  readonly #timers: Timers;
  readonly #quota = new CallerQuota(CALLER_BYTES_MAX, TOTAL_BYTES_MAX);
  /** For each caller, the functions that refuse its incomplete bodies which use quota. */
  readonly #incomplete = new Map<string, Set<() => void>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Counts a complete body that has to wait. Returns the function that releases it, or the answer that refuses it. */
  hold(caller: string, length: number): (() => void) | Reply {
    const bytes = Math.max(0, length - BUFFERED_BYTES);
    return this.#take(caller, bytes) ? () => this.#quota.release(caller, bytes) : tooManyBodies();
  }

  /** Returns the complete body, or the answer that refuses it. The rest of a refused body is discarded. */
  read(stream: IncomingMessage, caller: string, bytesMax: number): Promise<Buffer | Reply> | Buffer | Reply {
    const declared = declaredBytes(stream);
    if (declared > bytesMax) return tooLarge(bytesMax);
    // On a busy server, most bodies arrive while their requests wait for their turn. They need no timer and no quota.
    if (stream.complete && declared > 0 && stream.readableLength === declared) return stream.read() as Buffer;
    return new Promise((resolve) => {
      const body = new GrowingBuffer();
      let bytes = 0;
      const finish = (outcome: Buffer | Reply): void => {
        timeout.cancel();
        this.#quota.release(caller, bytes);
        this.#forget(caller, evict);
        stream.off("data", take).off("end", end).off("close", broken).resume();
        resolve(outcome);
      };
      const take = (chunk: Buffer): void => {
        if (bytes + chunk.length > bytesMax) return finish(tooLarge(bytesMax));
        // The last chunk needs no quota, because it completes the body. A body that arrives in one chunk therefore gets
        // through even while slow ones use up the quota.
        if (bytes + chunk.length === declared) return body.append(chunk);
        if (!this.#take(caller, chunk.length)) return evict();
        if (bytes === 0)
          this.#incomplete.set(caller, (this.#incomplete.get(caller) ?? new Set<() => void>()).add(evict));
        bytes += chunk.length;
        body.append(chunk);
      };
      const evict = (): void => finish(tooManyBodies());
      const end = (): void => finish(body.content);
      const broken = (): void => finish(text("the body of this request ended too early", 400));
      const timeout = this.#timers.after(BODY_MS, () =>
        finish(text(`the body of this request did not arrive within ${BODY_MS / 1000} s`, 408)),
      );
      stream.on("data", take).on("end", end).on("close", broken);
    });
  }

  /**
   * Takes quota, if necessary from callers who hold more. Bodies are read before their tokens are checked, so strangers
   * could otherwise use it all up with bodies that they never finish.
   */
  #take(caller: string, bytes: number): boolean {
    const held = (each: string): number => this.#quota.held(each);
    while (!this.#quota.take(caller, bytes)) {
      const largest = [...this.#incomplete.keys()].reduce(
        (one, other) => (held(other) > held(one) ? other : one),
        caller,
      );
      const [evict] = held(largest) > held(caller) + bytes ? (this.#incomplete.get(largest) ?? []) : [];
      if (!evict) return false;
      evict();
    }
    return true;
  }

  #forget(caller: string, evict: () => void): void {
    const own = this.#incomplete.get(caller);
    if (own?.delete(evict) && own.size === 0) this.#incomplete.delete(caller);
  }
}

/** Collects chunks in one buffer. A list of chunks would cost hundreds of bytes for each, which no quota counts. */
class GrowingBuffer {
  #room: Buffer = NO_BODY;
  #length = 0;

  get content(): Buffer {
    return this.#room.subarray(0, this.#length);
  }

  append(chunk: Buffer): void {
    const length = this.#length + chunk.length;
    if (length > this.#room.length) this.#room = Buffer.concat([this.content], Math.max(length, 2 * this.#room.length));
    chunk.copy(this.#room, this.#length);
    this.#length = length;
  }
}

/** Checks an upload, which its handler reads as a stream. Returns a refusal if its declared length is too large. */
export function refuseUpload(stream: IncomingMessage, bytesMax: number): Reply | undefined {
  return declaredBytes(stream) > bytesMax ? tooLarge(bytesMax) : undefined;
}

/** Whether a request has a body that its handler needs. The body of a GET or HEAD request is ignored. */
export function hasBody(incoming: IncomingMessage): boolean {
  const { method, headers } = incoming;
  return method !== "GET" && method !== "HEAD" && (declaredBytes(incoming) > 0 || "transfer-encoding" in headers);
}

function declaredBytes({ headers }: IncomingMessage): number {
  return Number(headers["content-length"] ?? 0);
}

function tooManyBodies(): Reply {
  return text("this server is receiving too many request bodies; try again in a second", 429);
}

function tooLarge(bytesMax: number): Reply {
  return text(`the body of this request may have at most ${bytesMax} bytes`, 413);
}
