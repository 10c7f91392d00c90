import { gunzipSync } from "node:zlib";
import type { AnswerSchemas } from "./answer-schemas.ts";
import type { FuzzedRequest } from "./generator.ts";
import type { WireAnswer } from "./wire.ts";

/** The error codes that mean a refusal and not a server fault, although their status is 500 or more, as in Nomad. */
const REFUSALS = new Set(["invalid", "no_path", "not_built", "enterprise_only", "unavailable"]);
const NOT_IMPLEMENTED = 501;
/** After this many successful answers of an endpoint, only a sample of them is compared with its schema. */
const ALWAYS_CHECKED = 100;
const CHECKED_ONE_IN = 100;
const SHOWN_MAX = 1500;

/** Judges and counts the answers of a run. */
export class Findings {
  /** One example for each kind of fault. */
  readonly faults = new Map<string, string>();
  /** The number of answers with each status, by endpoint. The status 0 means that there was no answer. */
  readonly statuses = new Map<string, Map<number, number>>();
  readonly #schemas: AnswerSchemas;

  constructor(schemas: AnswerSchemas) {
    this.#schemas = schemas;
  }

  judge(request: FuzzedRequest, answer: WireAnswer, seed: number): void {
    const counts = this.statuses.get(request.endpoint) ?? new Map<number, number>();
    const count = (counts.get(answer.status) ?? 0) + 1;
    this.statuses.set(request.endpoint, counts.set(answer.status, count));
    const fault = this.#faultOf(request, answer, count <= ALWAYS_CHECKED || count % CHECKED_ONE_IN === 0);
    if (fault === undefined) return;
    const sent = JSON.stringify(request.head + request.body).slice(0, SHOWN_MAX);
    this.add(`${request.endpoint}: ${fault}`, `seed ${seed}, request ${sent}`);
  }

  add(fault: string, circumstances: string): void {
    const kind = fault.replaceAll(/\d+/g, "").slice(0, 120);
    if (!this.faults.has(kind)) this.faults.set(kind, `${fault.slice(0, SHOWN_MAX)}\n  ${circumstances}`);
  }

  /** Returns a line for each endpoint, with the number of its answers by status. */
  table(): string {
    const lines = [...this.statuses].map(([endpoint, counts]) => {
      const cells = [...counts]
        .sort(([left], [right]) => left - right)
        .map(([status, count]) => `${status || "left"}:${count}`);
      return `${endpoint.padEnd(30)} ${cells.join(" ")}\n`;
    });
    return lines.sort().join("");
  }

  #faultOf({ method, url, mayWait }: FuzzedRequest, answer: WireAnswer, checksSchema: boolean): string | undefined {
    const { status, head, body } = answer;
    if (status === 0) return mayWait ? undefined : "there was no answer";
    if (status >= 500) {
      const code = /x-drover-error: (\w+)/i.exec(head)?.[1] ?? "";
      // With a hostile method, a request for a snapshot becomes a restore.
      const isRestore = url.startsWith("/v1/operator/snapshot") && method !== "GET";
      const isRefusal = status === NOT_IMPLEMENTED || REFUSALS.has(code) || (isRestore && code === "corrupt");
      return isRefusal ? undefined : `${status} ${code} ${textOf(answer)}`;
    }
    if (!checksSchema || !body || status >= 300) return undefined;
    const contentType = /content-type: ([^\r]*)/i.exec(head)?.[1] ?? "";
    return this.#schemas.faultOf(method, url, { status, contentType, text: textOf(answer) });
  }
}

function textOf({ head, body = [] }: WireAnswer): string {
  const bytes = Buffer.concat(body);
  return (/content-encoding: gzip/i.test(head) && bytes.length > 0 ? gunzipSync(bytes) : bytes).toString();
}
