import { request } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bodyBytesMax, type Endpoint, type EndpointName, endpoints } from "#core/api";
import type { OpenApiDocument } from "#server/http";
import { AnswerSchemas } from "#test/requests";
import { checkout, GovernedServer } from "#test/support";

interface ValidatorPackage {
  readonly Validator: new () => { validate(document: object): Promise<object> };
}

const server = new GovernedServer();
beforeAll(() => server.start());
afterAll(() => server.remove());

describe("/v1/openapi.json", () => {
  let document: OpenApiDocument;
  beforeAll(async () => {
    document = JSON.parse((await server.send("GET", "/v1/openapi.json", undefined, "")).text) as OpenApiDocument;
  });

  test("is a valid OpenAPI 3.1 document", async () => {
    const path = createRequire(join(checkout, "test/tools/package.json")).resolve(
      "@seriousme/openapi-schema-validator",
    );
    const { Validator } = (await import(pathToFileURL(path).href)) as ValidatorPackage;
    expect(await new Validator().validate(document)).toEqual({ valid: true });
  });

  test("has distinct operation ids and paths, which the validator does not check", () => {
    const ids = Object.values(document.paths).flatMap((methods) =>
      Object.values(methods).map((each) => each.operationId),
    );
    const paths = Object.keys(document.paths).map((path) => path.replaceAll(/\{\w+\}/g, "{}"));
    for (const names of [ids, paths]) expect(names.filter((name, at) => names.indexOf(name) < at)).toEqual([]);
  });

  test("says which requests can be sent to all regions, and describes their answer", async () => {
    const [jobs, variables] = ["/v1/jobs", "/v1/vars"].map((path) => document.paths[path]?.["get"]);
    expect(jobs?.["x-drover-all-regions"]?.$ref).toMatch(/\/AllRegionsAnswer$/);
    expect(jobs?.parameters).toContainEqual({ $ref: "#/components/parameters/indexes" });
    expect(variables).not.toHaveProperty("x-drover-all-regions");
    const answer = JSON.parse((await server.send("GET", "/v1/jobs?region=*")).text) as object;
    expect(Object.keys(answer)).toEqual(document.components.schemas["AllRegionsAnswer"]?.required);
  });

  test("names the capabilities and the body of an endpoint", () => {
    const operation = document.paths["/v1/job/{id}/scale"]?.["post"];
    expect(operation?.["x-drover-capabilities"]).toEqual(["scale-job", "submit-job"]);
    expect(operation?.requestBody?.content["application/json"]?.schema?.$ref).toMatch(/ScalingRequestInput$/);
  });

  test("refuses an answer with a missing, an unknown or a wrong member", async () => {
    const schemas = await AnswerSchemas.load();
    const real = JSON.parse((await server.send("GET", "/v1/namespace/default")).text) as object;
    const faultOf = (changes: object): string | undefined => {
      const answer = { status: 200, contentType: "application/json", text: JSON.stringify({ ...real, ...changes }) };
      return schemas.faultOf("GET", "/v1/namespace/default", answer);
    };
    expect(faultOf({})).toBeUndefined();
    for (const changes of [{ Name: undefined }, { Colour: "red" }, { Name: 1 }]) expect(faultOf(changes)).toBeDefined();
  });
});

/** Begins a request whose body never ends, and returns the status of the answer. */
function statusOf(
  method: string,
  path: string,
  headers: Record<string, number | string>,
  bytes: number,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const options = { method, agent: false, headers: { ...headers, "X-Nomad-Token": server.secret } };
    const sent = request(server.agent.address + path, options, ({ statusCode = 0 }) => {
      resolve(statusCode);
      sent.destroy();
    });
    sent.on("error", reject).write(Buffer.alloc(bytes, " "));
  });
}

describe("an oversized body is refused before it has ended", () => {
  const routes = (Object.entries(endpoints) as [EndpointName, Endpoint][]).flatMap(
    ([name, { methods, path, streamsBody }]) =>
      methods
        .filter((method) => method !== "GET")
        .map((method) => ({ name, method, streamsBody, path: path.replaceAll(/:[a-z]+\+?/g, "x") })),
  );

  test("by every endpoint, if its length is declared", async () => {
    for (const { name, method, path } of routes)
      expect(await statusOf(method, path, { "Content-Length": bodyBytesMax(name) + 1 }, 1), `${method} ${path}`).toBe(
        413,
      );
  });

  // Snapshot uploads are skipped. They are streamed to a file, and their limit is too high to reach in a test.
  test("by every endpoint that keeps it in memory, if it comes in chunks", async () => {
    for (const { name, method, path } of routes.filter(({ streamsBody }) => !streamsBody))
      expect(
        await statusOf(method, path, { "Transfer-Encoding": "chunked" }, bodyBytesMax(name) + 1),
        `${method} ${path}`,
      ).toBe(413);
  });
});
