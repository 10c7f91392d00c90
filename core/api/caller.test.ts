import { describe, expect, it } from "vitest";
import { type CallerHeaders, refuseCaller } from "#core/api";

const names = { own: ["node-1"], allowed: ["drover.example.com", "ui.example.com:8443"] };

function answer(headers: Partial<CallerHeaders>): string | undefined {
  const all = {
    method: "GET",
    host: "127.0.0.1:4646",
    origin: undefined,
    site: undefined,
    destination: undefined,
    ...headers,
  };
  return refuseCaller(all, names)?.field;
}

describe("the Host of a request", () => {
  it.each([
    "127.0.0.1:4646",
    "10.1.2.3",
    "[::1]:4646",
    "localhost:4646",
    "LOCALHOST",
    "ui.localhost",
    "localhost.",
    undefined,
    "",
  ])("may be an IP address or localhost: %s", (host) => expect(answer({ host })).toBeUndefined());

  it.each(["node-1:4646", "Node-1", "drover.example.com", "drover.example.com:4646", "ui.example.com"])(
    "may be a name that the agent knows as its own: %s",
    (host) => expect(answer({ host })).toBeUndefined(),
  );

  it.each([
    "evil.example",
    "evil.example:4646",
    "127.0.0.1.evil.example",
    "localhost.evil.example",
    "1.2.3",
    "[evil",
    "a:b:c",
  ])("is refused if an attacker could make the name resolve to this agent: %s", (host) =>
    expect(answer({ host })).toBe("http_api_allowed_hosts"),
  );
});

describe("a request that changes something", () => {
  const write = { method: "POST" };

  it.each([
    ["from a program", {}],
    ["from a page of this agent", { origin: "http://127.0.0.1:4646" }],
    ["from a page behind a proxy that changes Host", { origin: "https://x.example", site: "same-origin" }],
    ["from an origin that is allowed", { origin: "https://ui.example.com:8443", site: "cross-site" }],
    ["typed by the user", { site: "none" }],
  ])("is accepted %s", (_, headers) => expect(answer({ ...write, ...headers })).toBeUndefined());

  it.each([
    ["a foreign page", { origin: "https://evil.example", site: "cross-site" }],
    ["a foreign page in a browser that sends only Origin", { origin: "https://evil.example" }],
    ["another port of this machine", { origin: "http://127.0.0.1:8080", site: "same-site" }],
    ["another web server with the agent's host name", { host: "node-1:4646", origin: "http://node-1" }],
    ["a page without an origin", { origin: "null" }],
    ["a foreign page that hides its origin", { site: "cross-site" }],
  ])("is refused from %s", (_, headers) => {
    expect(answer({ ...write, ...headers })).toBe("http_api_allowed_hosts");
  });
});

describe("a request that reads", () => {
  it.each([
    ["from a program", {}],
    ["from a page of this agent", { site: "same-origin", destination: "empty" }],
    ["from a link on a foreign page", { site: "cross-site", destination: "document" }],
    ["from a page of a host that is allowed", { site: "cross-site", origin: "https://drover.example.com:8443" }],
  ])("is accepted %s", (_, headers) => expect(answer(headers)).toBeUndefined());

  it.each([
    ["a foreign page", { site: "cross-site", destination: "empty", origin: "https://evil.example" }],
    ["a foreign page that hides its origin", { site: "cross-site", destination: "image" }],
    ["a frame in a page of another port", { site: "same-site", destination: "iframe" }],
  ])("is refused from %s", (_, headers) => expect(answer(headers)).toBe("http_api_allowed_hosts"));
});
