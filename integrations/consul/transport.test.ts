import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import type { ConsulAddress } from "./address.ts";
import { BODY_BYTES_MAX, NpmTransport } from "./transport.ts";

test("an answer is read completely, unless it is longer than the limit", async () => {
  const server = createServer(({ url = "" }, response) => response.end(Buffer.alloc(Number(url.split("/")[2]), "x")));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const transport = new NpmTransport({ url } as ConsulAddress);
  const lengthOf = async (bytes: number): Promise<number | string> => {
    const answer = await transport.send({ method: "GET", path: `/${bytes}`, timeoutMs: 60_000 });
    return answer.ok ? answer.value.text.length : answer.failure.code;
  };
  const lengths = [await lengthOf(0), await lengthOf(BODY_BYTES_MAX + 1), await lengthOf(1_000_000)];
  transport.close();
  server.close();
  expect(lengths).toEqual([0, "too_large", 1_000_000]);
});
