import { execSync } from "node:child_process";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer, type Server as TcpServer } from "node:net";
import { afterEach, expect, test } from "vitest";
import type { Probe } from "#core/discovery";
import { ManualTime, realTimers } from "#test/clients";
import { Prober } from "./mod.ts";

const servers: (Server | TcpServer)[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) {
    if ("closeAllConnections" in server) server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});

async function listen(server: Server | TcpServer): Promise<number> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

const prober = new Prober(realTimers);
const http = {
  kind: "http",
  isTls: false,
  skipsVerification: false,
  method: "GET",
  path: "/",
  headers: {},
  body: "",
} as const;
const ask = (probe: Probe, timeoutMs = 5000, signal = new AbortController().signal) =>
  prober.ask(probe, timeoutMs, signal);

async function askServer(listener: RequestListener, more: Partial<Probe> = {}, timeoutMs = 5000) {
  const port = await listen(createServer(listener));
  return ask({ ...http, address: "127.0.0.1", port, ...more } as Probe, timeoutMs);
}

test("a service passes with any status below 400, and redirects are not followed", async () => {
  const statuses = [200, 204, 302, 404, 500];
  const answers = await Promise.all(
    statuses.map((status) =>
      askServer((_, response) =>
        response.writeHead(status, { Location: "/elsewhere" }).end(status === 500 ? "oops" : ""),
      ),
    ),
  );
  expect(answers.map(({ isPassing, statusCode, output }) => `${statusCode} ${isPassing} ${output}`)).toEqual([
    "200 true nomad: http ok",
    "204 true ",
    "302 true ",
    "404 false ",
    "500 false oops",
  ]);
});

test("the request has the method, the headers and the body of the check", async () => {
  const seen: unknown[] = [];
  await askServer(
    (request, response) => {
      const { method, url, headers } = request;
      request.on("data", (chunk: Buffer) => seen.push(method, url, headers["x-from"], headers.host, chunk.toString()));
      request.on("end", () => response.end());
    },
    { method: "PUT", path: "/ready?deep=1", headers: { "X-From": ["a", "b"], Host: ["web.example"] }, body: "hello" },
  );
  expect(seen).toEqual(["PUT", "/ready?deep=1", "a, b", "web.example", "hello"]);
});

test("only the beginning of an endless answer is read", async () => {
  const answer = await askServer((_, response) => {
    response.writeHead(500);
    const write = (): void => {
      while (response.write("x".repeat(10_000)));
      response.once("drain", write);
    };
    write();
  });
  expect(answer).toMatchObject({ isPassing: false, statusCode: 500, output: "x".repeat(3072) });
});

test("a service that accepts connections and does not answer fails after the timeout", async () => {
  const answer = await askServer(() => {}, {}, 100);
  expect(answer.output).toMatch(/^Get "http:\/\/127\.0\.0\.1:\d+\/": dial tcp 127\.0\.0\.1:\d+: i\/o timeout$/);
});

test("a service that switches protocols fails, and does not block other checks forever", async () => {
  const answer = await askServer((_, response) =>
    response.writeHead(101, { Connection: "Upgrade", Upgrade: "websocket" }).end(),
  );
  expect(answer).toMatchObject({ isPassing: false, output: expect.stringContaining("switched to another protocol") });
});

test("a request that cannot be sent fails with its reason", async () => {
  const answer = await askServer((_, response) => response.end(), { headers: { "bad name": ["x"] } });
  expect(answer.output).toContain("Header name must be a valid HTTP token");
});

test("a tcp check passes if a connection can be opened", async () => {
  const server = createTcpServer();
  const port = await listen(server);
  const probe = { kind: "tcp", address: "127.0.0.1", port } as const;
  expect(await ask(probe)).toEqual({ isPassing: true, statusCode: 0, output: "nomad: tcp ok" });
  servers.length = 0;
  await new Promise((resolve) => server.close(resolve));
  expect((await ask(probe)).output).toBe(`dial tcp 127.0.0.1:${port}: connect: connection refused`);
});

test.each([80_800, -1])("a check on the impossible port %i fails with its reason", async (port) => {
  for (const probe of [http, { kind: "tcp" } as const]) {
    const answer = await ask({ ...probe, address: "127.0.0.1", port });
    expect(answer).toMatchObject({ isPassing: false, output: expect.stringContaining("65536") });
  }
});

test("at most 64 services are checked at the same time, and the others get their turn", async () => {
  let [open, most] = [0, 0];
  const port = await listen(
    createServer((_, response) => {
      most = Math.max(most, ++open);
      setTimeout(() => {
        open--;
        response.end();
      }, 20);
    }),
  );
  const answers = await Promise.all(Array.from({ length: 200 }, () => ask({ ...http, address: "127.0.0.1", port })));
  expect(answers.every(({ isPassing }) => isPassing)).toBe(true);
  expect(most).toBeGreaterThan(1);
  expect(most).toBeLessThanOrEqual(64);
});

test("hanging checks of one allocation do not delay the checks of another", async () => {
  const port = await listen(createServer((request, response) => request.url === "/" && response.end()));
  const probe = { ...http, address: "127.0.0.1", port };
  const stops = Array.from({ length: 200 }, () => new AbortController());
  const hanging = stops.map(({ signal }) => prober.ask({ ...probe, path: "/hang" }, 60_000, signal, "greedy"));
  const others = await Promise.all([ask(probe), ask(probe), ask(probe)]);
  for (const stop of stops) stop.abort();
  expect(others.map(({ isPassing }) => isPassing)).toEqual([true, true, true]);
  await Promise.all(hanging);
}, 20_000);

test("a check that is no longer wanted ends at once", async () => {
  const stop = new AbortController();
  const port = await listen(createServer(() => stop.abort()));
  expect((await ask({ ...http, address: "127.0.0.1", port }, 60_000, stop.signal)).isPassing).toBe(false);
});

test.each([
  [true, 1000],
  [false, 3000],
])(
  "a check whose timeout passes while the agent is suspended passes (%s) if it is answered %i ms later",
  async (isPassing, afterMs) => {
    const time = new ManualTime();
    const port = await listen(
      createServer((_, response) => {
        time.freeze(60_000);
        void time.pass(afterMs).then(() => response.end());
      }),
    );
    const probe = { ...http, address: "127.0.0.1", port } as Probe;
    expect(await new Prober(time).ask(probe, 2000, new AbortController().signal)).toMatchObject({ isPassing });
  },
);

test("checks that fail before they reach the network let other work run in between", async () => {
  let answered = 0;
  const probe = { ...http, address: "127.0.0.1", port: 1, path: "/a b" };
  const all = Array.from({ length: 500 }, () => ask(probe).then(() => answered++));
  await new Promise(setImmediate);
  expect(answered).toBeLessThan(64);
  await Promise.all(all);
});

test.each([
  ["HTTP/1.1 102\r\n\r\n", "too many 1xx"],
  ["\r\n", "the answer is longer than"],
])("a service that sends a flood of %j fails before the timeout", async (piece, reason) => {
  const server = createTcpServer((socket) =>
    socket
      .on("error", () => undefined)
      .resume()
      .write(piece.repeat(50_000)),
  );
  const answer = await ask({ ...http, address: "127.0.0.1", port: await listen(server) });
  expect(answer).toMatchObject({ isPassing: false, output: expect.stringContaining(reason) });
});

test("an https check verifies the certificate unless it is told not to", async () => {
  const pem = execSync("openssl req -x509 -newkey ed25519 -nodes -subj /CN=web -keyout -", { stdio: "pipe" });
  const port = await listen(createHttpsServer({ key: pem, cert: pem }, (_, response) => response.end()));
  const probe = { ...http, address: "127.0.0.1", port, isTls: true };
  expect((await ask(probe)).output).toContain("self-signed certificate");
  expect((await ask({ ...probe, skipsVerification: true })).isPassing).toBe(true);
});
