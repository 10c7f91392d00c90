import { bodyBytesMax, type Endpoint, type EndpointName, endpoints, isDiagnosis } from "#core/api";
import { Prng } from "#core/base";
import type { JsonSchema } from "#server/http";
import type { AnswerSchemas } from "./answer-schemas.ts";
import { JsonChanges, pick } from "./json-changes.ts";
import * as samples from "./samples.ts";
import { sourceOf, type World } from "./world.ts";

export interface FuzzedRequest {
  readonly endpoint: EndpointName;
  readonly method: string;
  readonly url: string;
  readonly head: string;
  readonly body: string;
  /** Whether the request may legitimately block while the server waits for a change or for a node. */
  readonly mayWait: boolean;
  /** Whether the headers are known to state the true length of the body. */
  readonly isFramed: boolean;
}

interface QueryParameter {
  readonly name: string;
  readonly type: unknown;
  readonly source: number;
}

/** Everything that is needed to write requests for one endpoint. */
interface Plan {
  readonly name: EndpointName;
  readonly endpoint: Endpoint;
  /** The fixed parts of the path, between which the parameters go. */
  readonly parts: readonly string[];
  readonly source: number;
  readonly parameters: readonly QueryParameter[];
  readonly isPaged: boolean;
  readonly schema: JsonSchema | undefined;
  readonly sample: (id: string, name: string) => object;
  readonly mayWait: boolean;
}

/**
 * The relative frequencies of the endpoints. The first matching pattern applies. Cheap endpoints are chosen more often,
 * so that runs with many requests finish in reasonable time.
 */
const weights: readonly (readonly [RegExp, number])[] = [
  [/^write keyring\.rotate/, 0.02],
  [/^\w+ (?:operator\.(?:snapshot|restore)|openapi\.|system\.|node\.purge|agent\.(?:self|join)|metrics\.)/, 1],
  [/^\w+ jobs?\.(?:register|update|validate|plan|parse)/, 15],
  [/^(?:write|stream|websocket) |^\w+ (?:node\.allocations|job\.(?:versions|why)|allocation\.read)/, 4],
  [/./, 100],
];
const WEIGHT_UNIT = 50;
const OTHER_METHODS = ["GET", "PUT", "POST", "DELETE", "PATCH", "HEAD", "OPTIONS", "TRACE", "get"];
const LITERALS = new RegExp(`"${samples.LITERAL}([^"]*)"`, "g");
const likelyValues: ReadonlyMap<string, readonly string[]> = new Map([
  ["namespace", ["*", "*", "default", "web"]],
  ["region", ["global"]],
  ["filter", samples.filters],
  ["wait", ["1ms", "1m"]],
  ["prefix", ["", "we", "a0"]],
  ["next_token", ["default.web", "1.00000000-0000-0000-0000-000000000000", "web"]],
  ["address", ["127.0.0.1:1"]],
]);

/**
 * Generates requests from the table of endpoints and the OpenAPI document. Half of them are valid, and the others have
 * one hostile part. A seed always leads to the same requests, apart from the ids that the server has chosen.
 */
export class RequestGenerator {
  readonly #random: Prng;
  readonly #world: World;
  readonly #changes: JsonChanges;
  /** Each plan occurs as often as its weight says. */
  readonly #plans: readonly Plan[];

  constructor(seed: number, world: World, schemas: AnswerSchemas) {
    this.#random = new Prng(seed);
    this.#world = world;
    this.#changes = new JsonChanges(schemas.document, this.#random);
    this.#plans = (Object.keys(endpoints) as EndpointName[]).flatMap((name) => {
      const weight = weights.find(([pattern]) => pattern.test(`${endpoints[name].kind} ${name}`))?.[1] ?? 1;
      return Array.from<Plan>({ length: Math.round(weight * WEIGHT_UNIT) }).fill(planOf(name, schemas));
    });
  }

  next(): FuzzedRequest {
    const random = this.#random;
    const plan = pick(random, this.#plans);
    const parts = ["path", "query", "query", "head", ...(plan.schema ? ["body", "body", "body", "body"] : [])];
    const hostile = random.below(2) === 0 ? pick(random, parts) : "";
    const method = pick(random, hostile === "head" && random.below(8) === 0 ? OTHER_METHODS : plan.endpoint.methods);
    const id = pick(random, hostile === "path" ? samples.hostileWords : this.#world.ids(plan.source));
    const url = this.#path(plan, id, hostile === "path") + this.#query(plan, hostile === "query");
    const body = method === "GET" ? "" : this.#body(plan, id, hostile === "body");
    const isOversized = hostile === "head" && method !== "GET" && random.below(8) === 0;
    const length = isOversized ? bodyBytesMax(plan.name) + 1 : Buffer.byteLength(body);
    const headers = `${this.#headers(plan, hostile === "head")}${length > 0 ? `Content-Length: ${length}\r\n` : ""}`;
    const isFramed = !isOversized && !headers.includes("Transfer-Encoding");
    const mayWait = plan.mayWait || !isFramed || url.includes("index=");
    return {
      endpoint: plan.name,
      method,
      url,
      head: `${method} ${url} HTTP/1.1\r\n${headers}\r\n`,
      body,
      mayWait,
      isFramed,
    };
  }

  #path({ parts }: Plan, id: string, isHostile: boolean): string {
    const write = isHostile && this.#random.below(4) === 0 ? unescaped : escaped;
    let path = parts[0] as string;
    for (let at = 1; at < parts.length; at++)
      path += write(at === 1 ? id : pick(this.#random, samples.names)) + parts[at];
    return isHostile && parts.length === 1 ? `${path}/${write(id)}` : path;
  }

  #query({ parameters, isPaged }: Plan, isHostile: boolean): string {
    const random = this.#random;
    const pairs = isHostile ? [`${pick(random, parameters).name}=${escaped(pick(random, samples.hostileWords))}`] : [];
    for (let left = random.below(3); left > 0; left--) {
      const parameter = pick(random, parameters);
      pairs.push(`${parameter.name}=${escaped(this.#valueOf(parameter))}`);
    }
    if (isPaged && random.below(50) > 0) pairs.push("per_page=1");
    return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
  }

  #valueOf({ name, type, source }: QueryParameter): string {
    if (type === "boolean") return pick(this.#random, ["true", "true", "false", ""]);
    if (type === "integer") return pick(this.#random, ["0", "1", "1", "2", "3", "1000000"]);
    return pick(this.#random, source >= 0 ? this.#world.ids(source) : (likelyValues.get(name) ?? samples.words));
  }

  #headers({ endpoint }: Plan, isHostile: boolean): string {
    const random = this.#random;
    const choice = random.below(10);
    const token = choice < 7 ? this.#world.rootSecret : choice < 9 ? this.#world.clientSecret : "";
    const usual = `Host: localhost\r\n${endpoint.kind === "websocket" ? samples.WEBSOCKET_HEADERS : ""}`;
    if (!isHostile) return `${usual}X-Nomad-Token: ${token}\r\n`;
    if (random.below(4) === 0) return `${usual}X-Nomad-Token: ${unescaped(pick(random, samples.hostileWords))}\r\n`;
    return `${usual}X-Nomad-Token: ${token}\r\n${pick(random, samples.hostileHeaders)}\r\n`;
  }

  #body({ schema, sample, endpoint }: Plan, id: string, isHostile: boolean): string {
    const random = this.#random;
    if (!schema) return endpoint.streamsBody || random.below(4) === 0 ? pick(random, samples.hostileBodies) : "";
    if (isHostile && random.below(10) === 0) return pick(random, samples.hostileBodies);
    let value: unknown = sample(id, pick(random, samples.names));
    for (let left = random.below(3); left > 0; left--) value = this.#changes.changed(value, schema, false);
    if (!isHostile) return JSON.stringify(value);
    return JSON.stringify(this.#changes.changed(value, schema, true)).replace(LITERALS, "$1");
  }
}

function planOf(name: EndpointName, { operations, document }: AnswerSchemas): Plan {
  const [endpoint, operation] = [endpoints[name] as Endpoint, operations.get(name)];
  const parameters = (operation?.parameters ?? [{ $ref: "/region" }])
    .flatMap((each) => ("$ref" in each ? (document.components.parameters[each.$ref.replace(/.*\//, "")] ?? []) : each))
    .filter((each) => each.in === "query")
    .map((each) => ({ name: each.name, type: each.schema.type, source: sourceOf(each.name) }));
  const asksOthers = /^\/v1\/(?:client\/|volume\/|agent\/join)|\/checks$/.test(endpoint.path) || isDiagnosis(name);
  return {
    name,
    endpoint,
    parts: endpoint.path.split(/:[a-z]+\+?/),
    source: sourceOf(endpoint.path),
    parameters,
    isPaged: parameters.some((each) => each.name === "per_page"),
    schema: operation?.requestBody?.content["application/json"]?.schema,
    sample: samples.bodyOf(name),
    mayWait: asksOthers || endpoint.kind === "stream" || endpoint.kind === "websocket",
  };
}

function escaped(text: string): string {
  return text === "\ud800" ? "%ED%A0%80" : encodeURIComponent(text);
}

/** Returns the UTF-8 bytes of a string, one character for each byte, without line breaks. */
function unescaped(text: string): string {
  return Buffer.from(text)
    .toString("latin1")
    .replaceAll(/[\r\n]/g, "");
}
