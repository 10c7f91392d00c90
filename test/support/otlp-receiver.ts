import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

type Attributes = readonly { readonly key: string; readonly value: Readonly<Record<string, string>> }[];
type Message = Readonly<Record<string, unknown>>;

export interface ReceivedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The `service.instance.id` of the sender. */
  readonly agent: string;
}

/** The expected form of a field: a pattern for a string, a type name, a list of items of one form, or a message. */
type Form = RegExp | "number" | "boolean" | readonly [Form] | { readonly [field: string]: Form };

const [TEXT, INT64] = [/^/, /^\d+$/];
const [TIME, SPAN_ID] = [/^\d{19}$/, /^[\da-f]{16}$/];
const attributes: Form = [{ "key!": TEXT, "value!": { stringValue: TEXT, intValue: INT64 } }];
const [resource, scope] = [{ attributes }, { name: TEXT, version: TEXT }];
const point = { attributes, startTimeUnixNano: TIME, "timeUnixNano!": TIME };
const numbers: Form = [{ ...point, "asDouble!": "number" }];
const quantileValues: Form = [{ "quantile!": "number", "value!": "number" }];
const span: Form = {
  "traceId!": /^[\da-f]{32}$/,
  "spanId!": SPAN_ID,
  parentSpanId: SPAN_ID,
  "name!": TEXT,
  "kind!": "number",
  "startTimeUnixNano!": TIME,
  "endTimeUnixNano!": TIME,
  attributes,
  status: { code: "number", message: TEXT },
};
const metric: Form = {
  "name!": TEXT,
  description: TEXT,
  unit: TEXT,
  gauge: { "dataPoints!": numbers },
  sum: { "dataPoints!": numbers, "aggregationTemporality!": "number", isMonotonic: "boolean" },
  summary: { "dataPoints!": [{ ...point, "count!": INT64, "sum!": "number", quantileValues }] },
};

/**
 * The forms of the requests by path, taken from https://github.com/open-telemetry/opentelemetry-proto. A field whose
 * name ends with `!` is required.
 */
const forms = new Map<string, Form>([
  ["/v1/traces", { "resourceSpans!": [{ resource, "scopeSpans!": [{ scope, "spans!": [span] }] }] }],
  ["/v1/metrics", { "resourceMetrics!": [{ resource, "scopeMetrics!": [{ scope, "metrics!": [metric] }] }] }],
]);

function check(value: unknown, form: Form | undefined, path: string): void {
  assert.ok(form, `${path} is not in the specification`);
  if (form instanceof RegExp) return assert.ok(typeof value === "string" && form.test(value), `${path} is invalid`);
  if (typeof form === "string") return assert.equal(typeof value, form, `${path} is no ${form}`);
  if (Array.isArray(form)) return (value as unknown[]).forEach((item) => check(item, form[0] as Form, path));
  const [fields, message] = [form as Record<string, Form>, value as Message];
  for (const name of Object.keys(fields))
    assert.ok(!name.endsWith("!") || name.slice(0, -1) in message, `${path}.${name} is missing`);
  for (const [name, member] of Object.entries(message))
    check(member, fields[name] ?? fields[`${name}!`], `${path}.${name}`);
}

const listIn = (message: Message, field: string) => (message[field] ?? []) as Message[];
const plain = ({ attributes: all }: Message) =>
  Object.fromEntries((all as Attributes).map(({ key, value }) => [key, Object.values(value)[0] ?? ""]));

/**
 * Receives OTLP over HTTP, and checks its JSON form. It stands in for a real OpenTelemetry collector, which neither
 * Debian nor conda-forge packages.
 */
export class OtlpReceiver {
  readonly spans: ReceivedSpan[] = [];
  readonly metrics: Message[] = [];
  readonly problems: string[] = [];
  /** With a status other than 200, requests are refused. */
  status = 200;
  authorization: string | undefined;
  readonly #server = createServer((request, response) => {
    const { status } = this;
    void (status === 200 ? this.#receive(request) : json(request))
      .catch((error: Error) => error instanceof assert.AssertionError && this.problems.push(error.message))
      .then(() => response.writeHead(status, { "Content-Type": "application/json" }).end("{}"));
  });

  /** Resolves with the address of the receiver. */
  async start(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #receive(request: IncomingMessage): Promise<void> {
    const { url = "", method, headers } = request;
    const body = (await json(request)) as Message;
    assert.deepEqual([method, headers["content-type"]], ["POST", "application/json"]);
    check(body, forms.get(url), url);
    this.authorization = headers.authorization;
    for (const each of listIn(body, "resourceSpans")) {
      const agent = plain(each["resource"] as Message)["service.instance.id"] ?? "";
      for (const received of listIn(each, "scopeSpans").flatMap((scoped) => listIn(scoped, "spans")))
        this.spans.push({ ...(received as unknown as ReceivedSpan), attributes: plain(received), agent });
    }
    for (const each of listIn(body, "resourceMetrics"))
      this.metrics.push(...listIn(each, "scopeMetrics").flatMap((scoped) => listIn(scoped, "metrics")));
  }
}
