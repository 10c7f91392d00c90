import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { ExactNumber, orThrow } from "#core/base";
import { vaultAddressFrom } from "./address.ts";
import { VaultClient } from "./client.ts";

async function clientOf(listener: RequestListener, scheme = "http"): Promise<VaultClient> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new VaultClient(orThrow(vaultAddressFrom({ address }, {})));
  onTestFinished(() => {
    client.close();
    server.close();
    vi.unstubAllEnvs();
  });
  return client;
}

test("a request carries nothing from the environment of the agent, and its path is escaped", async () => {
  vi.stubEnv("VAULT_TOKEN", "operator").stubEnv("VAULT_NAMESPACE", "operator");
  const client = await clientOf(({ url, headers }, response) => response.end(JSON.stringify({ url, headers })));
  const seen = orThrow(await client.call("GET", "kv/%2e%2e/a#b"));
  expect(seen).toMatchObject({ url: "/v1/kv/%252e%252e/a%23b" });
  expect(JSON.stringify(seen)).not.toContain("operator");
});

test("a redirect from a standby is followed, and large numbers keep their digits", async () => {
  const client = await clientOf(({ url }, response) =>
    url === "/active"
      ? response.end('{"id":9007199254740993}')
      : response.writeHead(307, { location: "/active" }).end(),
  );
  expect(orThrow(await client.call("GET", "kv/a"))).toEqual({ id: new ExactNumber("9007199254740993") });
});

test("an answer that is too large is refused", async () => {
  const client = await clientOf((_request, response) => response.end(Buffer.alloc(5 * 1024 * 1024)));
  expect(await client.call("GET", "kv/sys/health")).toHaveProperty(
    "failure.message",
    expect.stringContaining("larger than 4 MiB"),
  );
});

test("the error says so if the server behind an https address does not use TLS", async () => {
  const client = await clientOf((_request, response) => response.end(), "https");
  expect(await client.call("GET", "kv/a")).toHaveProperty(
    "failure.message",
    expect.stringContaining("does not use TLS"),
  );
});
