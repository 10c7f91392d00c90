import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { SignJWT, UnsecuredJWT } from "jose";
import { expect, onTestFinished, test, vi } from "vitest";
import { AuthMethod, AuthMethodConfig, OidcRequest } from "#core/model";
import { empty } from "#core/schema";
import { OidcAttempts } from "./oidc-attempts.ts";
import { providerFetch } from "./provider-fetch.ts";
import { Provider } from "./provider.ts";

const newPair = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const pairs = { old: newPair(), next: newPair() };
const jwkOf = (kid: keyof typeof pairs) => ({ ...pairs[kid].publicKey.export({ format: "jwk" }), kid });
const draft = () => new SignJWT({ sub: "ada" }).setExpirationTime("1h");
const sign = (kid: keyof typeof pairs, header = {}) =>
  draft()
    .setProtectedHeader({ alg: "ES256", kid, ...header })
    .sign(pairs[kid].privateKey);
const providerOf = (config: Partial<AuthMethodConfig>) =>
  new Provider(empty(AuthMethodConfig, config), { nowMs: () => Date.now(), monotonicMs: () => Date.now() });

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("refuses tokens that choose their own algorithm or key", async () => {
  const pem = pairs.old.publicKey.export({ type: "spki", format: "pem" }).toString();
  const jwksUrl = await serve((_, response) => response.end(JSON.stringify({ keys: [jwkOf("old")] })));
  const forged = [
    new UnsecuredJWT({}).setExpirationTime("1h").encode(),
    await draft().setProtectedHeader({ alg: "HS256", kid: "old" }).sign(Buffer.from(pem)),
    await sign("next", { kid: "old", jwk: jwkOf("next") }),
  ];
  for (const provider of [providerOf({ jwtValidationPubKeys: [pem] }), providerOf({ jwksUrl })]) {
    expect(await provider.verify(await sign("old"))).toHaveProperty("sub", "ada");
    for (const token of forged) await expect(provider.verify(token)).rejects.toThrow("no known key");
  }
  await expect(providerOf({ jwksUrl, signingAlgs: ["RS256"] }).verify(await sign("old"))).rejects.toThrow(
    "no known key",
  );
});

test("follows a rotation of keys, but unknown keys cause only one request in five seconds", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const answers = [{ keys: [jwkOf("old")] }, "broken", { keys: [jwkOf("old"), jwkOf("next")] }];
  const provider = providerOf({ jwksUrl: await serve((_, response) => response.end(JSON.stringify(answers.shift()))) });
  const token = await sign("next");
  for (const problem of ["no known key", "cannot read the metadata or keys"]) {
    for (let count = 0; count < 3; count++) await expect(provider.verify(token)).rejects.toThrow(problem);
    vi.setSystemTime(Date.now() + 5001);
  }
  expect(await provider.verify(token)).toHaveProperty("sub", "ada");
  expect(await provider.verify(await sign("next", { kid: undefined }))).toHaveProperty("sub", "ada");
});

test("a provider can neither send the server to other local services nor fill its memory", async () => {
  const url = await serve((_, response) => response.end(Buffer.alloc(2 * 1024 * 1024)));
  const ask = (configured: string) => providerFetch(new URL(configured), [])(url, { method: "GET", headers: {} });
  await expect(ask(url)).rejects.toThrow("the answer has more than");
  await expect(ask("http://provider.test")).rejects.toThrow("is a loopback address");
  await expect(ask("https://provider.test")).rejects.toThrow("must use HTTPS");
});

test("an OIDC attempt expires after ten minutes, or when its auth method changes", () => {
  const [attempts, method] = [new OidcAttempts(), empty(AuthMethod, {})];
  const attempt = attempts.begin(method, empty(OidcRequest, {}), 0);
  const request = empty(OidcRequest, { state: attempt.state });
  expect(attempts.resume(method, request, 599_999)).toEqual(attempt);
  expect(attempts.resume(method, request, 600_000)).toBeUndefined();
  expect(attempts.resume(method, { ...request, state: `9${request.state}` }, 600_000)).toBeUndefined();
  expect(attempts.resume({ ...method, modifyIndex: 2 }, request, 0)).toBeUndefined();
});
