import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type CommandResult, drover } from "#test/support";

type Answers = Readonly<Record<string, unknown>>;

const common: Answers = { "acl/token/self": { Type: "management" }, namespaces: [{ Name: "default" }] };
let answers: Answers;

/** Plays a source that gives answers which no real agent would give, and a target that is empty. */
const server = createServer(({ url = "" }, response) => {
  const [, side, path = ""] = /^\/(\w+)\/v1\/([^?]*)/.exec(url) ?? [];
  const body = (side === "source" ? answers[path] : undefined) ?? common[path];
  response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body));
});

beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
afterAll(() => void server.close());

function plan(source: Answers, ...options: string[]): Promise<CommandResult> {
  answers = source;
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return drover(["import", "-from", `${address}/source`, "-plan", ...options], tmpdir(), `${address}/target`);
}

test.each<[string, Answers]>([
  ["policy:anonymous", { "acl/policies": [{ Name: "a" }], "acl/policy/a": { Name: "anonymous" } }],
  ["variable:bank/a", { vars: [{ Path: "a" }], "var/a": { Namespace: "bank", Path: "a" } }],
  ["job:default/b", { jobs: [{ ID: "a" }], "job/a": { Namespace: "default", ID: "b" } }],
])("refuses %s if the source has listed it under another name", async (key, source) => {
  expect(await plan(source)).toMatchObject({ code: 1, out: expect.stringContaining(`a with ${key}\n`) });
});

test("prints no control characters from the source", async () => {
  const { out } = await plan({ "node/pools": [{ Name: "a\u001b[2K\nequal" }] });
  expect(out).toContain("pool:a?[2K equal\n");
});
