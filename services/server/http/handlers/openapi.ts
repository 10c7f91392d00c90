import type { OpenApiDocument } from "../openapi/types.ts";
import type { Reply } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

/** Builds the description of the API. Its code is loaded on demand, so that it does not delay the agent's start. */
export async function loadOpenApi(): Promise<OpenApiDocument> {
  return (await import("../openapi/document.ts")).openApiDocument();
}

/**
 * Creates a handler that encodes the document only once. The endpoint needs no token, so its requests must be cheap.
 */
function describing(): Handler {
  let reply: Promise<Reply> | undefined;
  const encode = (document: OpenApiDocument): Reply => ({
    kind: "json",
    json: JSON.stringify(document),
    bodies: new Map(),
  });
  return () => (reply ??= loadOpenApi().then(encode));
}

export const openApiHandlers = { "openapi.read": describing() } satisfies Partial<Handlers>;
