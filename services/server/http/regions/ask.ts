import { once } from "node:events";
import { type IncomingHttpHeaders, type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import type { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";
import type { AnswerMemory } from "../answer-memory.ts";
import { AGENT_NODE_HEADER, READ_ATTEMPTS_MAX, socketOn } from "../forward.ts";
import { tooManyLists } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { unanswered, withRegion } from "./forward.ts";

const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/** An HTTP request to a region. It must not change anything, because it may be sent more than once. */
export interface RegionQuestion {
  /** The path with its query. The parameter `region` is replaced. */
  readonly url: string;
  /** The region authenticates the token in these headers like any other. */
  readonly headers: OutgoingHttpHeaders;
  /** With a body, the method is POST, and otherwise GET. */
  readonly body?: string | undefined;
  /** The address whose quotas the request uses. */
  readonly address: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The quota against which the answer counts. */
  readonly memory?: AnswerMemory;
}

export interface RegionAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The chunks of the body. They are not joined, because joining a long body would block the event loop. */
  readonly chunks: readonly Buffer[];
}

type AskPorts = Pick<HttpPorts, "connectToRegion" | "timers">;

/** Sends an HTTP request to a region, which may be this one, and returns the whole answer, whatever its status. */
export async function askRegion(
  region: string,
  question: RegionQuestion,
  ports: AskPorts,
): Promise<Result<RegionAnswer>> {
  const late = new AbortController();
  const timer = ports.timers.after(question.timeoutMs, () => late.abort());
  const answer = await repeat(region, { ...question, signal: AbortSignal.any([question.signal, late.signal]) }, ports);
  timer.cancel();
  if (answer.ok || !late.signal.aborted) return answer;
  return err("timeout", `the deadline of ${question.timeoutMs} ms has passed`, {
    hint: "see `drover server members`",
  });
}

async function repeat(region: string, question: RegionQuestion, ports: AskPorts): Promise<Result<RegionAnswer>> {
  const { address, signal } = question;
  for (let left = READ_ATTEMPTS_MAX; left > 0 && !signal.aborted; left--) {
    const opened = await ports.connectToRegion(region, address, { signal, isRepeatable: left > 1 });
    if (!opened.ok) return opened;
    const socket = socketOn(opened.value);
    const answer = await exchange(socket, region, question).catch(() => undefined);
    socket.destroy();
    if (answer) return answer;
  }
  return unanswered(region);
}

async function exchange(socket: Duplex, region: string, question: RegionQuestion): Promise<Result<RegionAnswer>> {
  const { url, body, signal, memory } = question;
  const headers = { ...question.headers, host: "localhost", connection: "close", [AGENT_NODE_HEADER]: "" };
  const method = body === undefined ? "GET" : "POST";
  const sent = request({ createConnection: () => socket, method, path: withRegion(url, region), headers, signal });
  sent.on("error", () => undefined).end(body);
  const [answer] = (await once(sent, "response")) as [IncomingMessage];
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const part of answer as AsyncIterable<Buffer>) {
    bytes += part.length;
    if (bytes > ANSWER_BYTES_MAX)
      return err("too_large", `the answer of region ${region} has more than ${ANSWER_BYTES_MAX} bytes`, {
        hint: "ask for less, with a filter or per_page",
      });
    if (memory?.take(part.length) === false) return tooManyLists();
    chunks.push(part);
  }
  return ok({ status: answer.statusCode ?? 502, headers: answer.headers, chunks });
}
