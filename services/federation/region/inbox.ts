import type { Duplex } from "node:stream";
import { CallerQuota } from "#core/api";
import { assert, err, failureOf, noLeader, type Result } from "#core/base";
import { decodeBinary, encodeBinary } from "#core/wire";
import { messagesOf, nextOf, readBody, RequestHead, withinLimit, writeAnswer } from "./envelope.ts";
import type { RegionPorts } from "./ports.ts";
import type { MessageHandler, RegionMessage } from "./regions.ts";

const MIB = 1024 * 1024;
/** The maximum size of the unanswered requests from one region, and from all regions together. */
const REGION_BYTES_MAX = 64 * MIB;
const TOTAL_BYTES_MAX = 256 * MIB;
/** An estimate of the memory that a request takes, apart from its body. */
const REQUEST_BYTES = 16 * 1024;

type EncodedHandler = (body: Uint8Array, from: string, signal: AbortSignal) => Promise<Result<Uint8Array>>;
type InboxPorts = Pick<RegionPorts, "leadership" | "timers" | "logger">;

/** Runs the handlers of messages while this server leads. */
export class Inbox {
  readonly #ports: InboxPorts;
  readonly #handlers = new Map<string, EncodedHandler>();
  readonly #quota = new CallerQuota(REGION_BYTES_MAX, TOTAL_BYTES_MAX);

  constructor(ports: InboxPorts) {
    this.#ports = ports;
  }

  register<Request, Answer>(message: RegionMessage<Request, Answer>, handler: MessageHandler<Request, Answer>): void {
    assert(!this.#handlers.has(message.name), "each message has one handler");
    this.#handlers.set(message.name, async (body, from, signal) => {
      const request = decodeBinary(message.request, body);
      const answer = request.ok ? await handler(request.value, { from, signal }) : request;
      return answer.ok ? withinLimit(message.name, encodeBinary(message.answer, answer.value)) : answer;
    });
  }

  /** Answers the request that arrives on a stream from another server. */
  async accept(stream: Duplex, from: string, greeting: Uint8Array): Promise<void> {
    const head = decodeBinary(RequestHead, greeting);
    if (!head.ok) return writeAnswer(stream, head);
    if (!this.#ports.leadership.isHere()) return writeAnswer(stream, noLeader);
    const { name, bodyBytes, timeoutMs } = head.value;
    const bytes = Math.max(0, bodyBytes) + REQUEST_BYTES;
    if (!this.#quota.take(from, bytes))
      return writeAnswer(stream, err("too_many", `too many messages from region ${from} are waiting for an answer`));
    // The deadline matters during a partition, in which this server does not hear that the sender has given up.
    const deadline = this.#ports.timers.after(timeoutMs, () => stream.destroy());
    const messages = messagesOf(stream);
    const body = await readBody(messages, bodyBytes);
    const abandoned = new AbortController();
    if (body) void nextOf(messages).then(() => abandoned.abort());
    const broken = err("bad_request", `the message ${name} is incomplete`);
    writeAnswer(stream, body ? await this.deliver(name, body, from, abandoned.signal) : broken);
    deadline.cancel();
    this.#quota.release(from, bytes);
  }

  /** Runs a handler. Fails with `no_leader` as soon as the sender gives up or this server stops leading. */
  async deliver(name: string, body: Uint8Array, from: string, signal: AbortSignal): Promise<Result<Uint8Array>> {
    const ended = new AbortController();
    const end = (): void => ended.abort();
    const interrupted = new Promise<Result<never>>((resolve) =>
      ended.signal.addEventListener("abort", () => resolve(noLeader)),
    );
    const forgetTerm = this.#ports.leadership.atEndOfTerm(end);
    signal.addEventListener("abort", end);
    const answer = await Promise.race([interrupted, this.#run(name, body, from, ended.signal)]);
    signal.removeEventListener("abort", end);
    forgetTerm();
    return answer;
  }

  async #run(name: string, body: Uint8Array, from: string, signal: AbortSignal): Promise<Result<Uint8Array>> {
    const { leadership, logger } = this.#ports;
    const handler = this.#handlers.get(name);
    if (!handler)
      return err("not_built", `the leader does not know the message ${name}`, {
        hint: "upgrade the servers of its region",
      });
    if (!(await leadership.confirm()).ok || signal.aborted) return noLeader;
    try {
      return await handler(body, from, signal);
    } catch (error) {
      const failure = failureOf(error);
      if (!signal.aborted) logger.log("error", `cannot answer the message ${name}: ${failure.message}`, { from });
      return { ok: false, failure };
    }
  }
}
