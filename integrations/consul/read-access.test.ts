import { expect, test } from "vitest";
import { ok, type Result } from "#core/base";
import { refusalOf } from "./call.ts";
import { checkReadAccess } from "./read-access.ts";
import type { ConsulAnswer, ConsulRequest, Transport } from "./transport.ts";

class FixedTransport implements Transport {
  readonly #answers: Readonly<Record<string, string>>;

  constructor(answers: Readonly<Record<string, string>>) {
    this.#answers = answers;
  }

  send({ path }: ConsulRequest): Promise<Result<ConsulAnswer>> {
    return Promise.resolve(ok({ status: 200, headers: {}, text: this.#answers[path] ?? "null" }));
  }

  close(): void {}
}

test("missing read access is detected when a list lacks an entry that always exists", async () => {
  const blind = new FixedTransport({ "/agent/members": "[]", "/catalog/services": "{}" });
  expect(await checkReadAccess(blind, "nothing")).toMatchObject({ ok: true });
  expect(await checkReadAccess(blind, "nodes")).toMatchObject({ failure: { code: "denied" } });
  const partly = new FixedTransport({ "/agent/members": '[{"Name":"n"}]', "/catalog/services": '{"api":[]}' });
  expect(await checkReadAccess(partly, "nodes")).toMatchObject({ ok: true });
  expect(await checkReadAccess(partly, "everything")).toMatchObject({ failure: { code: "denied" } });
});

test.each([
  ["Permission denied: Missing service:write on web", 'service:write on "web"'],
  [
    "Permission denied: token with AccessorID 'x' lacks permission 'service:write' on \"web\"",
    'service:write on "web"',
  ],
  ["Permission denied", "key:read"],
])(
  "an error names the missing rule from Consul's message, or else the one that the request needs: %s",
  (text, rule) => {
    const failure = refusalOf({ status: 403, headers: {}, text }, { method: "GET", path: "/x", needs: "key:read" });
    expect(failure?.message).toBe(`the Consul token lacks ${rule}: ${text}`);
  },
);
