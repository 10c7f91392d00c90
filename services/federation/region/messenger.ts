import { err, type Failure, noLeader, type Result } from "#core/base";
import { decodeBinary, encodeBinary } from "#core/wire";
import { readAnswer, RequestHead, withinLimit, writeBody } from "./envelope.ts";
import { Inbox } from "./inbox.ts";
import type { RegionPorts } from "./ports.ts";
import type { RegionStreams } from "./region-streams.ts";
import type { MessageHandler, RegionMessage, Regions, SendOptions } from "./regions.ts";

/** The pause between attempts while a region has no leader. */
const RETRY_MS = 100;

type MessengerPorts = Omit<RegionPorts, "peers"> & { readonly streams: Pick<RegionStreams, "open" | "serve"> };

/** An encoded request, with its destination and its deadline. */
interface Letter {
  readonly region: string;
  readonly name: string;
  readonly body: Uint8Array;
  readonly deadlineMs: number;
  /** Aborts at the deadline, or when the sender stops waiting. */
  readonly signal: AbortSignal;
}

/** Sends messages to the leaders of regions, and answers incoming messages while this server leads. */
export class RegionMessenger implements Regions {
  readonly own: string;
  readonly #ports: MessengerPorts;
  readonly #inbox: Inbox;

  constructor(ports: MessengerPorts) {
    this.own = ports.directory.own;
    this.#ports = ports;
    this.#inbox = new Inbox(ports);
    ports.streams.serve("region-messages", (stream, from, greeting) => void this.#inbox.accept(stream, from, greeting));
  }

  names(): readonly string[] {
    return this.#ports.directory.names();
  }

  isReachable(region: string): boolean {
    return this.#ports.directory.isReachable(region);
  }

  onChange(listener: (region: string) => void): void {
    this.#ports.directory.onChange(listener);
  }

  answer<Request, Answer>(message: RegionMessage<Request, Answer>, handler: MessageHandler<Request, Answer>): void {
    this.#inbox.register(message, handler);
  }

  async send<Request, Answer>(
    region: string,
    message: RegionMessage<Request, Answer>,
    request: Request,
    { timeoutMs, signal }: SendOptions,
  ): Promise<Result<Answer>> {
    const { clock, timers } = this.#ports;
    const { name } = message;
    const body = withinLimit(name, encodeBinary(message.request, request));
    if (!body.ok) return body;
    const stopped = new AbortController();
    const stop = (): void => stopped.abort();
    const timer = timers.after(timeoutMs, stop);
    signal?.addEventListener("abort", stop);
    if (signal?.aborted) stop();
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const answer = await this.#deliver({ region, name, body: body.value, deadlineMs, signal: stopped.signal });
    timer.cancel();
    signal?.removeEventListener("abort", stop);
    if (answer.ok) return decodeBinary(message.answer, answer.value);
    return signal?.aborted ? err("cancelled", `the message ${name} to region ${region} was cancelled`) : answer;
  }

  /** Repeats a request until a leader answers it. */
  async #deliver(letter: Letter): Promise<Result<Uint8Array>> {
    const { region, name, signal } = letter;
    const hint = "see `drover server members`";
    const leaderless = err("no_leader", `region ${region} has no leader that answers`, { hint });
    let outcome = err("timeout", `region ${region} has not answered the message ${name} in time`, { hint });
    for (let attempts = 1; !signal.aborted; attempts++) {
      const attempt = await this.#attempt(letter);
      // Only the first attempt can report `no_path`, because that code promises that the request has had no effect.
      if (!attempt.ok && region !== this.own) return attempts === 1 ? attempt : lost(region, attempt.failure);
      const answer = attempt.ok ? attempt.value : noLeader;
      if (answer && (answer.ok || answer.failure.code !== "no_leader")) return answer;
      if (answer && !signal.aborted) outcome = leaderless;
      // The second attempt follows at once, because the first one has usually shown where the leader is.
      if (attempts > 1 && !signal.aborted) await this.#pause();
    }
    return outcome;
  }

  /** Fails if the request could not be sent. Otherwise the value is the answer, or undefined if none has arrived. */
  async #attempt({ region, name, body, deadlineMs, signal }: Letter): Promise<Result<Result<Uint8Array> | undefined>> {
    const { streams, leadership, clock } = this.#ports;
    if (region === this.own && leadership.isHere())
      return { ok: true, value: await this.#inbox.deliver(name, body, region, signal) };
    const timeoutMs = Math.max(0, Math.ceil(deadlineMs - clock.monotonicMs()));
    const head = encodeBinary(RequestHead, { name, bodyBytes: body.length, timeoutMs });
    const opened = await streams.open(region, "region-messages", head, { signal, isRepeatable: true });
    if (!opened.ok) return opened;
    const stream = opened.value;
    const hangUp = (): void => void stream.destroy();
    signal.addEventListener("abort", hangUp);
    writeBody(stream, body);
    const answer = signal.aborted ? undefined : await readAnswer(stream);
    signal.removeEventListener("abort", hangUp);
    hangUp();
    return { ok: true, value: answer };
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#ports.timers.after(RETRY_MS, resolve));
  }
}

function lost(region: string, { hint }: Failure): Result<never> {
  return err("no_leader", `the connection to region ${region} was lost`, { hint });
}
