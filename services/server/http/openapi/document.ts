import {
  AllRegionsAnswer,
  allRegionsEndpoints,
  bodyBytesMax,
  type Endpoint,
  type EndpointName,
  endpoints,
} from "#core/api";
import { product } from "#core/base";
import { accessText, usesNamespace } from "./access-text.ts";
import { type Contents, contents } from "./contents.ts";
import { Schemas } from "./shapes.ts";
import type { Content, OpenApiDocument, Operation, Parameter, Response } from "./types.ts";

const JSON_TYPE = "application/json";
const PLACEHOLDER = /:([a-z]+)\+?/g;
const types = { text: "string", bool: "boolean", int: "integer" } as const;

const common = {
  region: ["text", "the region that answers; by default that of the agent; some reads accept `*` for all regions"],
  deadline: ["text", "with `region=*`, the longest wait for a region; `3s` by default, and one minute at most"],
  indexes: ["text", "with `region=*`, the `Indexes` of the previous answer, to wait for a change in any region"],
  pretty: ["bool", "indent the JSON"],
  namespace: ["text", "the namespace, `default` by default; lists accept `*` for all namespaces"],
  stale: ["bool", "let any server answer from its own state, instead of the leader"],
  consistent: ["bool", "let the leader answer, even if `stale` is set"],
  index: ["int", "wait until the answer has a higher `X-Nomad-Index`; answers without this header do not wait"],
  wait: ["text", "the longest wait, such as `30s`; five minutes at most and by default"],
  prefix: ["text", "list only rows whose id or name begins with this text, if the list supports that"],
  filter: ["text", 'list only rows for which this expression is true, such as `Status == "running"`'],
  per_page: ["int", "the maximum number of rows in the answer"],
  next_token: ["text", "the `X-Nomad-NextToken` of the previous page"],
  reverse: ["bool", "list the rows in the opposite order"],
} as const;

/** The tags that group the endpoints, each with a pattern for its paths. The first match wins. */
const tags: readonly (readonly [string, RegExp])[] = [
  ["Jobs", /^\/v1\/(?:job|validate|scaling)/],
  ["Allocations", /^\/v1\/(?:allocation|client\/(?:allocation|fs|logs))/],
  ["Evaluations", /^\/v1\/evaluation/],
  ["Deployments", /^\/v1\/deployment/],
  ["Nodes", /^\/v1\/(?:node|client)/],
  ["Services", /^\/v1\/service/],
  ["Variables", /^\/v1\/var/],
  ["Volumes", /^\/v1\/(?:volume|plugin)/],
  ["Namespaces and quotas", /^\/v1\/(?:namespace|quota|admission)/],
  ["Access control", /^\/(?:v1\/acl|\.well-known)/],
  ["Operators", /^\/v1\/(?:operator|system)/],
  ["Agents", /^\/v1\/(?:agent|status|metrics)/],
];

const headerOf = (description: string) => ({ description, schema: { type: "string" } });
const refusal: Response = {
  description: "The request has failed. As in Nomad's API, many client errors have the status 500.",
  headers: {
    "X-Drover-Hint": headerOf("Says where the mistake is and what to do."),
    "X-Drover-Error": headerOf(
      "The kind of a failure with a status of 500 or more. `invalid` is a mistake of the caller.",
    ),
  },
  content: { "text/plain": {}, [JSON_TYPE]: {} },
};

/** Builds the description of the API from the tables of the endpoints and their contents. */
export function openApiDocument(): OpenApiDocument {
  const schemas = new Schemas();
  const paths: Record<string, Record<string, Operation>> = {};
  for (const [name, row] of Object.entries(contents) as [EndpointName, Contents | "hidden"][]) {
    if (row === "hidden") continue;
    const { path, methods }: Endpoint = endpoints[name];
    const operation = operationOf(name, row, schemas);
    const { requestBody: _, ...withoutBody } = operation;
    for (const [at, method] of methods.map((each) => each.toLowerCase()).entries())
      (paths[path.replace(PLACEHOLDER, "{$1}")] ??= {})[method] = {
        ...(method === "get" ? withoutBody : operation),
        operationId: at === 0 ? name : `${name}.${method}`,
      };
  }
  const parameters = Object.entries(common).map(([name, [type, help]]) => [name, queryParameter(name, type, help)]);
  const description = "The HTTP API of an agent. Tokens and capabilities matter only while access control is on.";
  return {
    openapi: "3.1.0",
    info: { title: product.displayName, version: product.version, description },
    servers: [{ url: "/" }],
    security: [{ token: [] }, { bearer: [] }, {}],
    paths,
    components: {
      schemas: schemas.components,
      parameters: Object.fromEntries(parameters) as Record<string, Parameter>,
      responses: { refusal },
      securitySchemes: {
        token: { type: "apiKey", in: "header", name: "X-Nomad-Token" },
        bearer: { type: "http", scheme: "bearer" },
      },
    },
  };
}

function operationOf(name: EndpointName, row: Contents, schemas: Schemas): Operation {
  const { path, help, access, needsAcl }: Endpoint = endpoints[name];
  const needs = accessText(access);
  const body = {
    ...rawContent(row.rawBody),
    ...(row.body && { [JSON_TYPE]: { schema: schemas.of(row.body, "input") } }),
  };
  const isForAllRegions = allRegionsEndpoints.has(name);
  const notes = [
    `Needs ${needs}.`,
    ...(needsAcl ? ["Exists only while access control is on."] : []),
    ...(isForAllRegions
      ? [
          "With `region=*`, the answer is an `AllRegionsAnswer`, which has the usual answer of each region as its `Data`.",
        ]
      : []),
  ];
  return {
    operationId: name,
    summary: help.charAt(0).toUpperCase() + help.slice(1),
    description: notes.join(" "),
    tags: [tags.find(([, pattern]) => pattern.test(path))?.[0] ?? "Region"],
    parameters: parametersOf(name, row),
    ...((row.body ?? row.rawBody) && {
      requestBody: { description: `At most ${bodyBytesMax(name)} bytes.`, content: body },
    }),
    responses: { ...responsesOf(endpoints[name], row, schemas), default: { $ref: "#/components/responses/refusal" } },
    ...(access.scope === "none" && { security: [] }),
    ...(isForAllRegions && { "x-drover-all-regions": schemas.of(AllRegionsAnswer, "answer") }),
    "x-drover-endpoint": name,
    "x-drover-capabilities": [...new Set(needs.match(/(?<=`)[\w:-]+(?=`)/g))],
  };
}

function parametersOf(endpoint: EndpointName, row: Contents): Operation["parameters"] {
  const { path, kind, access, query = {} }: Endpoint = endpoints[endpoint];
  const inPath = [...path.matchAll(PLACEHOLDER)].map(([whole, name = ""]): Parameter => {
    const description = whole.endsWith("+") ? "may contain slashes" : "one segment of the path";
    return { name, in: "path", required: true, description, schema: { type: "string" } };
  });
  const readsState = kind === "read" && !path.startsWith("/v1/client/");
  const shared = [
    ...(usesNamespace(access) || row.usesNamespace ? ["namespace"] : []),
    ...(row.page ? ["prefix", "filter", "per_page", "next_token", "reverse"] : []),
    ...(readsState ? ["index", "wait", "stale", "consistent"] : []),
    "region",
    ...(allRegionsEndpoints.has(endpoint) ? ["deadline", "indexes"] : []),
    "pretty",
  ];
  return [
    ...inPath,
    ...Object.entries({ ...query, ...row.query }).map(([name, { type, help }]) => queryParameter(name, type, help)),
    ...shared
      .filter((name) => !Object.hasOwn(query, name))
      .map((name) => ({ $ref: `#/components/parameters/${name}` })),
  ];
}

function queryParameter(name: string, type: keyof typeof types, description: string): Parameter {
  return { name, in: "query", description, schema: { type: types[type] } };
}

function responsesOf({ kind }: Endpoint, row: Contents, schemas: Schemas): Record<string, Response> {
  if (kind === "websocket") return { 101: { description: "The connection has become a WebSocket." } };
  const shape = row.answer ?? (row.page && { list: row.page });
  const content = {
    ...rawContent(row.rawAnswer),
    ...(shape && { [JSON_TYPE]: { schema: schemas.of(shape, "answer") } }),
  };
  if (Object.keys(content).length === 0)
    return { [row.emptyStatus ?? 200]: { description: "The answer has no body." } };
  const description = kind === "stream" ? "A stream. JSON is sent as one value after the other." : "The answer.";
  const headers = row.page && { "X-Nomad-NextToken": headerOf("The `next_token` of the next page, if there is one.") };
  return { 200: { description, ...(headers && { headers }), content } };
}

function rawContent(mediaTypes: readonly string[] = []): Content {
  return Object.fromEntries(mediaTypes.map((type) => [type, {}]));
}
