import { createRequire } from "node:module";
import { join } from "node:path";
import { routeOf } from "#core/api";
import { loadOpenApi, type OpenApiDocument, type Operation } from "#server/http";
import { checkout } from "#test/support";

interface Validate {
  (value: unknown): boolean;
  readonly errors?: readonly { readonly instancePath: string; readonly message: string; readonly params: object }[];
}

interface Validator {
  addSchema(schema: object, key: string): void;
  compile(schema: object): Validate;
}

export interface SeenAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
}

/** Checks successful answers against `/v1/openapi.json`. Unlike the document, it refuses members that are not listed. */
export class AnswerSchemas {
  readonly document: OpenApiDocument;
  /** The first operation of each endpoint, or the first one with a body. */
  readonly operations = new Map<string, Operation>();
  readonly #validator: Validator;
  readonly #compiled = new Map<object, Validate>();

  private constructor(document: OpenApiDocument) {
    this.document = document;
    for (const operation of Object.values(document.paths).flatMap((methods) => Object.values(methods)))
      if (!this.operations.get(operation["x-drover-endpoint"])?.requestBody)
        this.operations.set(operation["x-drover-endpoint"], operation);
    const require = createRequire(join(checkout, "test/tools/package.json"));
    const Ajv = require("ajv/dist/2020") as new (options: object) => Validator;
    this.#validator = new Ajv({ strict: false, validateFormats: false, inlineRefs: false });
    this.#validator.addSchema(closed({ components: { schemas: document.components.schemas } }), "api");
  }

  static async load(): Promise<AnswerSchemas> {
    return new AnswerSchemas(await loadOpenApi());
  }

  /** Says how an answer contradicts the document, or returns undefined if it does not. */
  faultOf(method: string, url: string, { status, contentType, text }: SeenAnswer): string | undefined {
    const route = routeOf(method, url.split("?", 1)[0] ?? "");
    const operation = route.kind === "endpoint" ? this.operations.get(route.name) : undefined;
    if (!operation || status >= 300) return undefined;
    const response = operation.responses[status];
    if (!response || "$ref" in response) return `the document has no status ${status}`;
    if (!response.content) return text === "" ? undefined : "the document says that the answer has no body";
    // As in Nomad, the list of an unknown type of plugins has no body, which OpenAPI cannot express.
    if (operation["x-drover-endpoint"] === "plugins.list" && text === "") return undefined;
    const media = response.content[contentType.replace(/;.*/, "")];
    if (!media) return `the document has no content type "${contentType}"`;
    if (!media.schema) return undefined;
    const validate = this.#compiled.get(media) ?? this.#validator.compile(closed(media.schema));
    this.#compiled.set(media, validate);
    const [error] = validate(JSON.parse(text)) ? [] : (validate.errors ?? []);
    return error && `the document says that ${error.instancePath} ${error.message} ${JSON.stringify(error.params)}`;
  }
}

/** Returns a copy of a schema that refuses unlisted members, and whose references point to the schema named "api". */
function closed(schema: object): object {
  return JSON.parse(JSON.stringify(schema), (key, value: unknown) => {
    if (key === "$ref") return `api${String(value)}`;
    const isObject = typeof value === "object" && value !== null && "properties" in value;
    return isObject ? { ...value, additionalProperties: false } : value;
  }) as object;
}
