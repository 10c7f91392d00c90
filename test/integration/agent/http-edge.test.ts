/**
 * These tests check that the HTTP API of an agent is protected against cross-origin web pages, and against callers that
 * use too many resources.
 */
import type { RequestOptions } from "node:http";
import { connect, type Socket } from "node:net";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, killStrays, scriptJob } from "#test/support";
import { type Answer, ask as askAgent } from "./ask.ts";

const CONNECTIONS = 12;
const folder = mkdtempSync(join(tmpdir(), "drover-edge-"));
let agent: AgentProcess;
let hostname: string;
let port: number;

beforeAll(async () => {
  const settings = `
    http_api_allowed_hosts = ["drover.example.com"]
    limits { http_max_conns_per_client = ${CONNECTIONS} }
  `;
  writeFileSync(join(folder, "agent.hcl"), settings);
  agent = await AgentProcess.start(["-dev", "-client=false", "-config", "agent.hcl"], folder, undefined, "health");
  const url = new URL(agent.address);
  hostname = url.hostname;
  port = Number(url.port);
});
afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

function ask(path: string, options: RequestOptions = {}, body = ""): Promise<Answer> {
  return askAgent(agent.address, path, options, body);
}

/** Sends bytes, and each further part once an answer arrives. Returns all that arrives until the agent hangs up. */
async function converse(first: string, ...later: string[]): Promise<string> {
  const socket = connect(port, hostname).on("error", () => undefined);
  let received = "";
  socket.on("data", (chunk) => {
    received += chunk.toString();
    socket.write(later.shift() ?? "");
  });
  socket.write(first);
  await new Promise((resolve) => socket.once("close", resolve));
  return received;
}

function head(line: string, ...headers: string[]): string {
  return [`${line} HTTP/1.1`, "Host: localhost", ...headers, "\r\n"].join("\r\n");
}

describe("a foreign web page", () => {
  const body = JSON.stringify(scriptJob("planted", "true"));

  test("cannot register a job through the browser of somebody who can reach the agent", async () => {
    const headers = { origin: "https://evil.example", "sec-fetch-site": "cross-site", "content-type": "text/plain" };
    const answer = await ask("/v1/jobs", { method: "POST", headers }, body);
    expect([answer.status, answer.text]).toEqual([
      403,
      'a page of "https://evil.example" may not change anything here',
    ]);
    expect(answer.hint).toContain("http_api_allowed_hosts");
    expect(await agent.call("/v1/jobs")).toEqual([]);
  });

  test("cannot hide its origin behind a thousand other headers", async () => {
    const headers = [...Array<string>(1100).fill("A: 1"), "Origin: https://evil.example", "Connection: close"];
    expect(await converse(head("PUT /v1/system/gc", ...headers))).toContain("403 Forbidden");
  });

  test("cannot read from the agent by pointing its own host name at the agent's address (DNS rebinding)", async () => {
    const answer = await ask("/v1/jobs", { headers: { host: "evil.example:4646" } });
    expect([answer.status, answer.text]).toEqual([403, 'this agent is not known as "evil.example:4646"']);
    expect(answer.hint).toContain("http_api_allowed_hosts");
  });

  test("is told apart from the agent's own pages, pages of an allowed host, and non-browser clients", async () => {
    const own = { origin: agent.address, "sec-fetch-site": "same-origin" };
    const named = { host: "drover.example.com", origin: "https://drover.example.com" };
    for (const headers of [own, named, {}])
      expect(await ask("/v1/validate/job", { method: "PUT", headers }, body)).toMatchObject({ status: 200 });
  });
});

describe("a caller that uses too many resources", () => {
  test("cannot block the server for others with a large job", async () => {
    const groups = Array.from({ length: 3000 }, (_, number) => ({
      Name: `group-${number}`,
      Tasks: [{ Name: "main" }],
    }));
    const { Job } = scriptJob("large", "true") as { Job: object };
    let isDone = false;
    const validated = ask(
      "/v1/validate/job",
      { method: "PUT" },
      JSON.stringify({ Job: { ...Job, TaskGroups: groups } }),
    );
    void validated.then(() => (isDone = true));
    for (let times = 0; times < 3; times++) await agent.call("/v1/status/leader");
    expect(isDone).toBe(false);
    expect(await validated).toMatchObject({ status: 200, text: expect.stringContaining("Missing task driver") });
  });

  /** Sends only the beginning of a body, and returns the status line of the answer. */
  function statusOfUnfinished(path: string, length: number): Promise<string> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, hostname, () => {
        socket.write(`PUT ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${length}\r\n\r\n${"x".repeat(1000)}`);
      });
      socket.once("data", (chunk) => {
        resolve(chunk.toString().split("\r\n", 1)[0] as string);
        socket.destroy();
      });
      socket.on("error", reject);
    });
  }

  test("gets an answer before its whole body has arrived if the route or the length is wrong", async () => {
    expect(await statusOfUnfinished("/v1/weather", 30_000_000)).toBe("HTTP/1.1 404 Not Found");
    expect(await statusOfUnfinished("/v1/jobs", 30_000_000)).toBe("HTTP/1.1 413 Payload Too Large");
    expect(await statusOfUnfinished("/v1/job/x/evaluate", 300_000)).toBe("HTTP/1.1 413 Payload Too Large");
  });

  test("is told the route's limit on the size of the body", async () => {
    const answer = await ask("/v1/job/x/evaluate", { method: "PUT" }, "x".repeat(300_000));
    expect([answer.status, answer.text]).toEqual([413, "the body of this request may have at most 65536 bytes"]);
  });

  test.each(["/v1/jobs", "/v1/weather"])("cannot flood %s with tiny chunks", async (path) => {
    const chunks = `${"1\r\nx\r\n".repeat(10_000)}0\r\n\r\n`;
    const last = head("GET /v1/regions", "Connection: close");
    const received = await converse(head(`PUT ${path}`, "Transfer-Encoding: chunked") + chunks + last);
    expect(received).toContain("too many tiny chunks");
  });

  test("cannot keep a silent connection open for long", { timeout: 20_000 }, async () => {
    expect(await converse("")).toContain("408 Request Timeout");
  });

  test("cannot use up the connections and waiting queries of others (CVE-2020-7218)", async () => {
    const greedy = { localAddress: "127.0.0.2" };
    const parked: Socket[] = [];
    const answers: string[] = [];
    for (let count = 0; count < CONNECTIONS; count++) {
      const socket = connect({ port, host: hostname, ...greedy });
      socket.write("GET /v1/jobs?index=1000000&wait=60s HTTP/1.1\r\nHost: localhost\r\n\r\n");
      socket.on("data", (chunk) => answers.push(chunk.toString()));
      parked.push(socket);
    }
    await expect.poll(() => answers.length, { timeout: 20_000 }).toBe(CONNECTIONS / 4);
    expect(answers.join()).toContain("429 Too Many Requests");
    expect(answers.join()).toContain("queries from this address are waiting");
    const refused = await ask("/v1/status/leader", greedy);
    expect([refused.status, refused.text]).toEqual([429, `this address has ${CONNECTIONS} connections open`]);
    expect(refused.hint).toContain("limits.http_max_conns_per_client");
    expect(await agent.call("/v1/status/leader")).toMatch(/:\d+$/);
    for (const socket of parked) socket.destroy();
    await expect.poll(async () => (await ask("/v1/status/leader", greedy)).status, { timeout: 20_000 }).toBe(200);
  });
});

describe("a caller that bends the protocol", () => {
  test("is not redirected to another site, or sent its own markup", async () => {
    const received = await converse(head('GET /\\evil.example//"><b>', "Connection: close"));
    expect(received).toContain("Location: /%5Cevil.example/%22%3E%3Cb%3E\r\n");
    expect(received).not.toContain("<b>");
  });

  test("is told so, unless the refusal would pass for the answer to an earlier request", async () => {
    expect(await converse("\u0001")).toContain("not valid HTTP");
    expect(await converse(`${head("GET /v1/jobs?index=1000000")}\u0001`)).toBe("");
    expect(await converse(head("GET /v1/event/stream"), "\u0001")).not.toContain("not valid HTTP");
  });

  test("cannot smuggle a request in a body after an offer to upgrade", async () => {
    const smuggled = head("GET /v1/regions", "Connection: close");
    const offer = head("GET /v1/status/leader", "Connection: Upgrade", "Upgrade: h2c");
    const received = await converse(offer + head("PUT /v1/jobs", `Content-Length: ${smuggled.length}`), smuggled);
    expect(received.match(/HTTP\/1.1 \d+/g)).toEqual(["HTTP/1.1 200"]);
  });
});
