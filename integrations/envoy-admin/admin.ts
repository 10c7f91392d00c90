import { request } from "node:http";
import type { Duplex } from "node:stream";
import { err, ok, type Result, Turns, withEllipsis } from "#core/base";
import { hasMoreJsonValues, nestsDeeperThan } from "#core/wire";
import { countersIn, statisticsIn } from "./shape.ts";

const CALL_TIMEOUT_MS = 5_000;
/** The timeout above begins again with each byte, so it does not end an answer that trickles in. */
const WHOLE_CALL_MS = 30_000;
const QUOTED_LENGTH_MAX = 500;
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;
/**
 * The time and memory for JSON depend on its values and not on its bytes. Envoy indents its dumps and has long names,
 * so it reaches the limit on bytes at about the same time as the limit on values that follows from this number.
 */
const BYTES_PER_VALUE = 32;
const MEMBERS_MAX = 4_096;
const DEPTH_MAX = 64;
/** A longer answer is parsed in a turn of the event loop of its own, because many answers may end at the same time. */
const SHORT_LENGTH_MAX = 16 * 1024;

const longAnswers = new Turns(setImmediate, { countMax: 1 });

/** The address of an Envoy's admin interface: a Unix socket, a host and a port, or a function that connects. */
export interface AdminAddress {
  readonly socketPath?: string;
  readonly host?: string;
  readonly port?: number;
  readonly createConnection?: () => Duplex;
}

export class EnvoyAdmin {
  readonly #address: AdminAddress;
  readonly #answerBytesMax: number;

  constructor(address: AdminAddress, answerBytesMax = ANSWER_BYTES_MAX) {
    this.#answerBytesMax = answerBytesMax;
    this.#address = address;
  }

  /** Sends a request and returns the body of the answer. Any status other than 200 is a failure. */
  call(path: string, method = "GET"): Promise<Result<string>> {
    let deadline: NodeJS.Timeout | undefined;
    return new Promise<Result<string>>((resolve) => {
      // Connections are not reused, because a socket path under /proc may later belong to another Envoy.
      // Node ignores createConnection unless the agent is left undefined.
      const agent = this.#address.createConnection ? undefined : false;
      const sent = request({ ...this.#address, path, method, agent, timeout: CALL_TIMEOUT_MS }, (answer) => {
        const chunks: Buffer[] = [];
        let length = 0;
        answer.on("data", (chunk: Buffer) => {
          length += chunk.length;
          if (length > this.#answerBytesMax) sent.destroy(new Error("its answer is too long"));
          else chunks.push(chunk);
        });
        answer.on("error", (error) => resolve(err("unavailable", `Envoy's admin interface: ${error.message}`)));
        answer.on("end", () => {
          const text = Buffer.concat(chunks).toString("utf8");
          if (answer.statusCode === 200) resolve(ok(text));
          else {
            const quoted = withEllipsis(text.trim(), QUOTED_LENGTH_MAX);
            resolve(err("unavailable", `Envoy answered ${answer.statusCode} to ${path}: ${quoted}`));
          }
        });
      });
      const giveUp = (what: string, afterMs: number): void => {
        resolve(err("timeout", `Envoy's admin interface: ${what} within ${afterMs / 1000} s`));
        sent.destroy();
      };
      sent.setTimeout(CALL_TIMEOUT_MS, () => giveUp("no answer", CALL_TIMEOUT_MS));
      deadline = setTimeout(() => giveUp("the answer has not ended", WHOLE_CALL_MS), WHOLE_CALL_MS);
      sent.on("error", (error) =>
        resolve(err("unavailable", `Envoy's admin interface: ${error.message}`, { cause: error })),
      );
      sent.end();
    }).finally(() => clearTimeout(deadline));
  }

  async json<T>(path: string): Promise<Result<T>> {
    const text = await this.call(path);
    if (!text.ok) return text;
    if (text.value.length > SHORT_LENGTH_MAX) await new Promise<void>((resolve) => longAnswers.add(resolve));
    const valuesMax = this.#answerBytesMax / BYTES_PER_VALUE;
    if (hasMoreJsonValues(text.value, valuesMax, MEMBERS_MAX) || nestsDeeperThan(text.value, DEPTH_MAX))
      return err("too_large", `Envoy's admin interface: the answer to ${path} has too many values or levels`);
    try {
      return ok(JSON.parse(text.value) as T);
    } catch {
      return err("unavailable", `Envoy's admin interface: the answer to ${path} is not JSON`, {
        hint: "check that the admin address belongs to Envoy and not to another program",
      });
    }
  }

  /** Returns the counters and gauges whose names match. Envoy leaves out those that are still 0. */
  async counters(filter: string): Promise<Result<ReadonlyMap<string, number>>> {
    const answer = await this.json(`/stats?format=json&usedonly&filter=${encodeURIComponent(filter)}`);
    if (!answer.ok) return answer;
    const statistics = statisticsIn(answer.value);
    if (!statistics) return err("unavailable", "Envoy's admin interface: the answer to /stats has no statistics");
    return ok(new Map(countersIn(statistics).map(({ name, value }) => [name, value])));
  }
}
