import assert from "node:assert/strict";
import { request } from "node:http";
import { type RegionServer, until } from "#test/support";

const TIMEOUT_MS = 10_000;
/** The failures that docs/failover.md and docs/raft.md describe as expected. Any other failure fails the trial. */
const ANNOUNCED =
  /No cluster leader|may or may not take effect|is starting|is shutting down|is full: writes are refused/;

export interface Answer {
  /** The status is 0 if no complete answer has arrived. */
  readonly status: number;
  readonly text: string;
}

/** Sends a GET request, or a PUT request if there is a body. This needs much less processor time than `fetch`. */
export function ask(
  { address, token }: { readonly address: string; readonly token?: string },
  path: string,
  body?: object,
  timeout = TIMEOUT_MS,
): Promise<Answer> {
  return new Promise((resolve) => {
    const failed = ({ message }: Error): void => resolve({ status: 0, text: message });
    const headers = token ? { "X-Nomad-Token": token } : {};
    const sent = request(address + path, { method: body ? "PUT" : "GET", headers }, (answer) => {
      let text = "";
      answer.setEncoding("utf8").on("data", (piece: string) => (text += piece));
      answer.on("error", failed).on("end", () => resolve({ status: answer.statusCode ?? 0, text }));
    });
    const timer = setTimeout(() => sent.destroy(new Error("no answer in time")), timeout);
    sent.on("error", failed).on("close", () => clearTimeout(timer));
    sent.end(body && JSON.stringify(body));
  });
}

/** Repeats a read until it succeeds. */
export function readJson<T>(server: RegionServer, path: string): Promise<T> {
  return until(`an answer of ${server.name} to ${path}`, async () => {
    const { status, text } = await ask(server, path);
    return status === 200 && (JSON.parse(text) as T);
  });
}

/** Repeats a write until it succeeds. */
export async function put(server: RegionServer, path: string, body: object): Promise<void> {
  await until(`a write to ${path} through ${server.name}`, async () => {
    const answer = await ask(server, path, body);
    if (answer.status !== 200) checkFailure(server, answer);
    return answer.status === 200;
  });
}

export function checkFailure({ name }: RegionServer, { status, text }: Answer): void {
  assert.ok(status === 0 || (status >= 500 && ANNOUNCED.test(text)), `${name} answered ${status} ${text}`);
}

/** Whether the error guarantees that the request has changed nothing. */
export function hadNoEffect({ text }: Answer): boolean {
  return /ECONNREFUSED|No cluster leader|writes are refused/.test(text);
}
