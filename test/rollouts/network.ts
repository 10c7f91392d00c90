import { err, ok, orThrow, type Random, type Result, type Timers } from "#core/base";
import { decodeBinary, encodeBinary } from "#core/wire";
import type { MessageHandler, RegionMessage, Regions } from "#federation/region";

/** Carries the messages between regions in their binary form. It may lose, delay and repeat them. */
export class RegionNetwork {
  readonly cut = new Set<string>();
  /** The share of requests and answers that are lost. The same share of requests is sent again up to a minute later. */
  faultShare = 0;
  /** Called for each request before it is sent. */
  onSend: (name: string, to: string) => void = () => {};
  readonly #names: readonly string[];
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #handlers = new Map<string, MessageHandler<never, unknown>>();

  constructor(names: readonly string[], timers: Timers, random: Random) {
    this.#names = names;
    this.#timers = timers;
    this.#random = random;
  }

  regionsOf(own: string): Regions {
    return {
      own,
      names: () => this.#names,
      isReachable: (region) => this.#names.includes(region) && this.#connects(own, region),
      onChange: () => {},
      answer: (message, handler) => void this.#handlers.set(`${own} ${message.name}`, handler),
      send: (to, message, request, { timeoutMs, signal }) =>
        new Promise((resolve) => {
          const timeout = this.#timers.after(timeoutMs, () => resolve(err("timeout", "no answer")));
          signal?.addEventListener("abort", () => resolve(err("cancelled", "the message was cancelled")));
          this.onSend(message.name, to);
          const deliver = async (): Promise<void> => {
            const answer = await this.#handle(own, to, message, request);
            this.#travel(to, own, () => {
              timeout.cancel();
              resolve(answer);
            });
          };
          const transmit = (): void => this.#travel(own, to, () => void deliver());
          transmit();
          if (this.#isFaulty()) this.#timers.after(this.#random.below(60_000), transmit);
        }),
    };
  }

  async #handle<Request, Answer>(
    from: string,
    to: string,
    message: RegionMessage<Request, Answer>,
    request: Request,
  ): Promise<Result<Answer>> {
    const handler = this.#handlers.get(`${to} ${message.name}`) as MessageHandler<Request, Answer> | undefined;
    if (!handler) return err("no_path", "No path to region");
    const received = orThrow(decodeBinary(message.request, encodeBinary(message.request, request)));
    const answer = await handler(received, { from, signal: new AbortController().signal });
    return answer.ok ? ok(orThrow(decodeBinary(message.answer, encodeBinary(message.answer, answer.value)))) : answer;
  }

  #travel(from: string, to: string, arrive: () => void): void {
    if (this.#connects(from, to) && !this.#isFaulty()) this.#timers.after(10 + this.#random.below(30), arrive);
  }

  #connects(one: string, other: string): boolean {
    return one === other || (!this.cut.has(one) && !this.cut.has(other));
  }

  #isFaulty(): boolean {
    return this.#random.fraction() < this.faultShare;
  }
}
