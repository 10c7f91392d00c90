import { Agent, request } from "node:http";

export interface LoadResult {
  readonly sent: number;
  /**
   * Counts the answers. The key is the body (a version name) if the status was 200, and otherwise the status. Requests
   * without an answer have a key that begins with `error`.
   */
  readonly answers: ReadonlyMap<string, number>;
}

/** Sends requests at a steady rate over keep-alive connections, without waiting for earlier answers. */
export class Load {
  readonly #agent: Agent;
  readonly #answers = new Map<string, number>();
  readonly #port: number;
  readonly #timeoutMs: number;
  #sent = 0;
  #pending = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(port: number, perSecond: number, timeoutMs = 15_000, maxSockets = 64) {
    this.#agent = new Agent({ keepAlive: true, maxSockets });
    this.#port = port;
    this.#timeoutMs = timeoutMs;
    if (perSecond > 0) this.#run(perSecond);
  }

  get answers(): ReadonlyMap<string, number> {
    return this.#answers;
  }

  /** The number of answers with a status other than 200, and of requests without an answer. */
  get failures(): number {
    return [...this.#answers].reduce((sum, [key, count]) => (/^v\d+$/.test(key) ? sum : sum + count), 0);
  }

  count(key: string): number {
    return this.#answers.get(key) ?? 0;
  }

  get sent(): number {
    return this.#sent;
  }

  /** Sends `count` requests, at most `width` of them at the same time. */
  async burst(count: number, width = 16): Promise<void> {
    let left = count;
    const lane = async (): Promise<void> => {
      while (left-- > 0) await this.#one();
    };
    await Promise.all(Array.from({ length: width }, lane));
  }

  async stop(): Promise<LoadResult> {
    clearInterval(this.#timer);
    while (this.#pending > 0) await new Promise((resolve) => setTimeout(resolve, 10));
    this.#agent.destroy();
    return { sent: this.#sent, answers: this.#answers };
  }

  #run(perSecond: number): void {
    const began = performance.now();
    this.#timer = setInterval(() => {
      const due = Math.floor(((performance.now() - began) / 1000) * perSecond);
      while (this.#sent < due) void this.#one();
    }, 2);
  }

  #one(): Promise<void> {
    this.#sent++;
    this.#pending++;
    return new Promise((resolve) => {
      const done = (key: string): void => {
        this.#answers.set(key, (this.#answers.get(key) ?? 0) + 1);
        this.#pending--;
        resolve();
      };
      const sent = request({ host: "127.0.0.1", port: this.#port, agent: this.#agent }, (answer) => {
        let body = "";
        answer.setEncoding("utf8");
        answer.on("data", (chunk: string) => (body += chunk));
        answer.on("end", () => done(answer.statusCode === 200 ? body : String(answer.statusCode)));
        answer.on("error", () => done("error"));
      });
      sent.setTimeout(this.#timeoutMs, () => sent.destroy(new Error("time-out")));
      sent.on("error", (error: NodeJS.ErrnoException) => done(`error ${error.code ?? error.message}`));
      sent.end();
    });
  }
}
