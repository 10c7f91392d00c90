import { type JsonSchema, loadOpenApi, type OpenApiDocument, type Operation } from "#server/http";
import { code, page, type Pages, plain, section, sentence, table } from "./markdown.ts";

type Parameter = OpenApiDocument["components"]["parameters"][string];
type Content = NonNullable<Operation["requestBody"]>["content"];

interface Route {
  readonly path: string;
  readonly methods: string[];
  operation: Operation;
}

const INTRODUCTION = `Every agent answers this API, by default on port 4646. \`GET /v1/openapi.json\` returns the same description as
OpenAPI 3.1, from which you can generate a client. [Objects](objects.md) lists the members of all bodies.

With [access control](../../access-control.md), send a token in the header \`X-Nomad-Token\` or as \`Authorization: Bearer TOKEN\`.

The body of an error is its message, and the header \`X-Drover-Hint\` says what to do. As in Nomad's API, many mistakes of the caller have
the status 500. For a status of 500 or more, the header \`X-Drover-Error\` tells them apart: \`invalid\` is such a mistake, \`no_leader\` and
\`unavailable\` are worth another attempt, and \`internal\`, \`io\` and \`corrupt\` are faults of the server.`;
const OBJECTS = `Requests may leave out any member, and may write names in any case. In a draft, which is a job as its author has written
it, a member that was left out is null. The [blocks of a job file](../job/README.md) explain what the members of a job mean.`;

export async function apiPages(): Promise<Pages> {
  const { paths, components } = await loadOpenApi();
  const routes = routesOf(paths);
  const tags = [...new Set(routes.flatMap(({ operation }) => operation.tags))].sort();
  const fileOf = (tag: string): string => `${tag.toLowerCase().replaceAll(" ", "-")}.md`;
  const sectionsOf = (tag: string): string[] =>
    routes.filter(({ operation }) => operation.tags.includes(tag)).map(routeSection);
  const pages: Pages = new Map(tags.map((tag) => [`api/${fileOf(tag)}`, page(`API: ${tag}`, ...sectionsOf(tag))]));
  const groups = section("Endpoints", tags.map((tag) => `- [${tag}](${fileOf(tag)})`).join("\n"));
  const common = section("Common parameters", parameterTable(Object.values(components.parameters)));
  const objects = Object.entries(components.schemas).map(([name, schema]) =>
    section(name, memberTable(schema) || "It has no members."),
  );
  pages.set("api/objects.md", page("API: Objects", OBJECTS, ...objects));
  return pages.set("api/README.md", page("The HTTP API", INTRODUCTION, groups, common));
}

/** Merges the operations that differ only in their method into one route. */
function routesOf(paths: OpenApiDocument["paths"]): Route[] {
  const routes = new Map<string, Route>();
  for (const [path, operations] of Object.entries(paths))
    for (const [method, operation] of Object.entries(operations)) {
      const route = routes.get(operation["x-drover-endpoint"]) ?? { path, methods: [], operation };
      route.methods.push(method.toUpperCase());
      if (operation.requestBody) route.operation = operation;
      routes.set(operation["x-drover-endpoint"], route);
    }
  return [...routes.values()];
}

function routeSection({ path, methods, operation }: Route): string {
  const { summary, description, parameters, requestBody, responses } = operation;
  const own = parameters.flatMap((each) => ("$ref" in each || each.in === "path" ? [] : each));
  const common = parameters.flatMap((each) => ("$ref" in each ? code(nameIn(each.$ref)) : []));
  const answers = Object.entries(responses).flatMap(([status, response]) =>
    "$ref" in response
      ? []
      : `- Answer: ${response.content ? contentText(response.content) : `status ${status}, without a body`}`,
  );
  const facts = [
    ...(requestBody ? [`- Body: ${contentText(requestBody.content)}. ${requestBody.description}`] : []),
    ...answers,
    `- [Common parameters](README.md#common-parameters): ${common.join(", ")}`,
  ];
  const parts = [`${sentence(summary)} ${description}`, facts.join("\n"), parameterTable(own)];
  return section(code(`${methods.join(", ")} ${path}`), parts.join("\n\n").trim());
}

function parameterTable(parameters: readonly Parameter[]): string {
  const rows = parameters.map(({ name, schema, description }) => [
    code(name),
    typeText(schema),
    plain(sentence(description)),
  ]);
  return table(["Parameter", "Type", "Meaning"], rows);
}

function memberTable({ properties = {} }: JsonSchema): string {
  return table(
    ["Member", "Type"],
    Object.entries(properties).map(([name, schema]) => [code(name), typeText(schema)]),
  );
}

function contentText(content: Content): string {
  return Object.entries(content)
    .map(([type, { schema }]) => (schema ? typeText(schema) : code(type)))
    .join(" or ");
}

function typeText(schema: JsonSchema): string {
  const { $ref, anyOf, type = "any JSON", items, properties, additionalProperties } = schema;
  if ($ref) return `[${nameIn($ref)}](objects.md#${nameIn($ref).toLowerCase()})`;
  if (anyOf) return anyOf.map(typeText).join(" or ");
  if (typeof type !== "string") return `${typeText({ ...schema, type: type[0] ?? "" })}, or null`;
  if (items) return `list of ${typeText(items)}`;
  if (additionalProperties) return `map of ${typeText(additionalProperties)}`;
  if (properties)
    return `{ ${Object.entries(properties)
      .map(([name, each]) => `${code(name)}: ${typeText(each)}`)
      .join("; ")} }`;
  return scalarText(type, schema);
}

function scalarText(type: string, { enum: words, description, contentEncoding, format }: JsonSchema): string {
  if (words) return words.map((word) => code(JSON.stringify(word))).join(" or ");
  const detail = description ?? contentEncoding ?? (format === "date-time" ? "RFC 3339" : undefined);
  return detail ? `${type} (${detail})` : type;
}

function nameIn(reference: string): string {
  return reference.slice(reference.lastIndexOf("/") + 1);
}
