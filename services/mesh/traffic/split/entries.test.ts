import { expect, test } from "vitest";
import { ok } from "#core/base";
import type { ConsulRequest, Transport } from "#integrations/consul";
import { writeSubsets } from "./entries.ts";

test("a subset is written to the resolver even if its name is a property of Object.prototype", async () => {
  const sent: ConsulRequest[] = [];
  const transport: Transport = {
    send: (request) => {
      sent.push(request);
      return Promise.resolve(ok({ status: 200, headers: {}, text: "true" }));
    },
    close: () => undefined,
  };
  const shares = [{ subset: "constructor", percent: 100 }];
  await writeSubsets(transport, "api", { resolver: null, key: "version", shares });
  expect(sent.map(({ body }) => body)).toMatchObject([
    { Subsets: { constructor: { Filter: expect.any(String) as string } } },
  ]);
});
