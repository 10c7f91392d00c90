import { afterEach, expect, test } from "vitest";
import { err, noLeader, ok, orThrow, type Result } from "#core/base";
import { bytes, struct } from "#core/schema";
import { systemClock, systemTimers as timers } from "#cli/platform";
import { RegionDirectory } from "#federation/membership";
import { Peers } from "#server/peers";
import { type ByteStream, RpcServer } from "#server/rpc";
import { freeTcpPorts } from "#test/support";
import { RegionMessenger } from "./messenger.ts";
import { RegionStreams } from "./region-streams.ts";

const Body = struct("Body", { data: bytes(1) });
const echo = { name: "echo", request: Body, answer: Body };
const hang = { ...echo, name: "hang" };
const small = { data: Uint8Array.of(1, 2, 3) };
const options = { timeoutMs: 20_000 };
const KEY = new Uint8Array(32);
const logger = { log: () => undefined, child: () => logger };

const servers: TestServer[] = [];
const leaders = new Map<string, TestServer>();

/** The real streams and messages of a server. The test decides which server leads. */
class TestServer {
  readonly address: string;
  readonly directory: RegionDirectory;
  readonly regions: RegionMessenger;
  readonly peers: Peers;
  readonly rpc: RpcServer;
  readonly termListeners = new Set<() => void>();
  /** For each incoming stream, the number of messages that this server has sent on it. */
  readonly sent: number[] = [];
  /** While this is set, the server ignores new streams. */
  isSilent = false;
  keys: readonly Uint8Array[];
  onHang: (signal: AbortSignal) => void = () => undefined;

  constructor(region: string, port: number, { key = KEY, hasAccessControl = false }) {
    this.address = `127.0.0.1:${port}`;
    this.directory = new RegionDirectory(region);
    const identity = { id: String(port), address: this.address, region };
    const clusterId = (): string => region;
    this.keys = [key];
    const keys = (): readonly Uint8Array[] => this.keys;
    this.peers = new Peers({ identity, clusterId, acceptsPeers: true, hasAccessControl, keys, timers });
    const [unused, peer] = [() => undefined, (stream: ByteStream) => this.#accept(stream)];
    const methods = { nodeStream: unused, nodeCall: unused, disk: unused, http: unused, peer };
    this.rpc = new RpcServer({ ...methods, timers, connectionsPerAddress: 0 });
    const isHere = (): boolean => leaders.get(region) === this;
    const leadership = {
      address: () => leaders.get(region)?.address,
      isHere,
      confirm: async () => (isHere() ? ok(undefined) : noLeader),
      atEndOfTerm: (end: () => void) => {
        this.termListeners.add(end);
        return () => void this.termListeners.delete(end);
      },
    };
    const ports = { directory: this.directory, leadership, clock: systemClock, timers, logger };
    this.regions = new RegionMessenger({ ...ports, streams: new RegionStreams({ ...ports, peers: this.peers }) });
    this.regions.answer(echo, (body, { from }) =>
      body.data?.length ? ok(body) : err("invalid", `empty from ${from}`),
    );
    this.regions.answer(hang, (_, { signal }) => new Promise(() => this.onHang(signal)));
  }

  close(): void {
    this.rpc.close();
    this.peers.close();
  }

  #accept(stream: ByteStream): void {
    if (this.isSilent) stream.on("error", () => undefined);
    else void this.peers.accept(this.#counted(stream));
  }

  #counted(stream: ByteStream): ByteStream {
    const position = this.sent.push(0) - 1;
    const write = stream.write.bind(stream);
    stream.write = (message: Buffer) => {
      this.sent[position] = (this.sent[position] ?? 0) + 1;
      return write(message);
    };
    return stream;
  }
}

/** Starts a server, which becomes the leader of its region. */
async function start(region: string, settings = {}): Promise<TestServer> {
  const [port = 0] = await freeTcpPorts(1);
  const server = new TestServer(region, port, settings);
  orThrow(await server.rpc.listen("127.0.0.1", port));
  servers.push(server);
  leaders.set(region, server);
  const all = servers.map(({ directory, address }) => ({ region: directory.own, address, isReachable: true }));
  for (const { directory } of servers) directory.update(all.filter((each) => each.region !== directory.own));
  return server;
}

const codeOf = (result: Result<unknown>): string => (result.ok ? "ok" : result.failure.code);

afterEach(() => {
  for (const server of servers.splice(0)) server.close();
  leaders.clear();
});

test("after the first message, the next goes straight to the leader and needs no handshake", async () => {
  const [eu, follower, leader] = [await start("eu"), await start("us"), await start("us")];
  for (let count = 0; count < 2; count++) expect(await eu.regions.send("us", echo, small, options)).toEqual(ok(small));
  expect(follower.sent).toHaveLength(1);
  // Each answer has three messages: a receipt, a header and a body. The first stream also has the hello and the proof
  // of the handshake.
  expect(leader.sent.at(0)).toBe(5);
  expect(leader.sent.at(-1)).toBe(3);
});

test("thousands of messages share one connection", async () => {
  const [eu] = [await start("eu"), await start("us")];
  const us = leaders.get("us") as TestServer;
  orThrow(await eu.regions.send("us", echo, small, options));
  for (let round = 0; round < 30; round++)
    await Promise.all(Array.from({ length: 50 }, () => eu.regions.send("us", echo, small, options).then(orThrow)));
  expect(us.sent.filter((count) => count > 3)).toHaveLength(1);
});

test("a message reaches the leader of its own region, and failures keep their code", async () => {
  const [eu, follower, leader] = [await start("eu"), await start("us"), await start("us")];
  for (const sender of [eu, follower, leader])
    expect(await sender.regions.send("us", echo, { data: new Uint8Array(0) }, options)).toEqual(
      err("invalid", `empty from ${sender.regions.own}`),
    );
});

test("a message may be up to 8 MiB long", async () => {
  const [eu] = [await start("eu"), await start("us")];
  const data = new Uint8Array(8 * 1024 * 1024 - 16).fill(7);
  const answer = orThrow(await eu.regions.send("us", echo, { data }, options));
  expect(Buffer.compare(answer.data as Uint8Array, data)).toBe(0);
  expect(codeOf(await eu.regions.send("us", echo, { data: new Uint8Array(data.length + 32) }, options))).toBe(
    "too_large",
  );
});

test("a message finds the new leader, and fails when no server is left", async () => {
  const [eu, second, first] = [await start("eu"), await start("us"), await start("us")];
  orThrow(await eu.regions.send("us", echo, small, options));
  first.close();
  leaders.delete("us");
  expect(codeOf(await eu.regions.send("us", echo, small, { timeoutMs: 500 }))).toMatch(/no_leader|timeout/);
  const waiting = eu.regions.send("us", echo, small, options);
  leaders.set("us", second);
  expect(await waiting).toEqual(ok(small));
  second.close();
  await eu.regions.send("us", echo, small, options);
  for (const region of ["us", "mars"])
    expect(codeOf(await eu.regions.send(region, echo, small, options))).toBe("no_path");
});

test("a server that has not answered gets no further request until it completes a new handshake", async () => {
  const [eu, us] = [await start("eu"), await start("us")];
  orThrow(await eu.regions.send("us", echo, small, options));
  us.isSilent = true;
  expect(codeOf(await eu.regions.send("us", echo, small, { timeoutMs: 1600 }))).toBe("timeout");
  expect(codeOf(await eu.regions.send("us", echo, small, { timeoutMs: 100 }))).toBe("no_path");
  us.isSilent = false;
  expect(await eu.regions.send("us", echo, small, options)).toEqual(ok(small));
});

test("a region that goes away during a message is not described as leaderless", async () => {
  const [eu, us] = [await start("eu"), await start("us")];
  us.onHang = () => us.close();
  expect(await eu.regions.send("us", hang, small, options)).toMatchObject({
    failure: { code: "no_leader", message: "the connection to region us was lost" },
  });
});

test("the signal of a handler aborts when the sender gives up, and when the term ends", async () => {
  const [eu, us] = [await start("eu"), await start("us")];
  const nextSignal = (): Promise<AbortSignal> => new Promise((resolve) => (us.onHang = resolve));
  const sender = new AbortController();
  const sending = eu.regions.send("us", hang, small, { ...options, signal: sender.signal });
  const first = await nextSignal();
  for (const end of us.termListeners) end();
  expect(first.aborted).toBe(true);
  const repeated = await nextSignal();
  const aborted = new Promise((resolve) => repeated.addEventListener("abort", resolve));
  sender.abort();
  expect(codeOf(await sending)).toBe("cancelled");
  await aborted;
  expect(codeOf(await eu.regions.send("eu", hang, small, { timeoutMs: 10 }))).toMatch(/timeout/);
});

test.each([
  [{ key: new Uint8Array(32).fill(1) }, "gossip key"],
  [{ hasAccessControl: true }, "acl.enabled"],
])("a region with other settings is refused (%#)", async (settings, reason) => {
  const [eu] = [await start("eu"), await start("us", settings)];
  const answer = await eu.regions.send("us", echo, small, options);
  expect(answer).toMatchObject({ failure: { code: "no_path", hint: expect.stringContaining(reason) } });
});

test("open connections survive a change of the gossip key, except those of a server that has only the old one", async () => {
  const [eu, us, thief] = [await start("eu"), await start("us"), await start("ap")];
  const reaches = async (from: TestServer, to: TestServer): Promise<boolean> =>
    (await from.regions.send(to.regions.own, echo, small, { timeoutMs: 1000 })).ok;
  for (const [from, to] of [
    [eu, us],
    [thief, us],
    [us, thief],
  ] as const)
    orThrow(await from.regions.send(to.regions.own, echo, small, options));
  const next = new Uint8Array(32).fill(1);
  for (const keys of [[KEY, next], [next, KEY], [next]])
    for (const server of [us, eu]) {
      server.keys = keys;
      orThrow(await eu.regions.send("us", echo, small, options));
    }
  expect([await reaches(thief, us), await reaches(us, thief)]).toEqual([false, false]);
});

test("a server of another region cannot use the services of this one, or pass for a third region", async () => {
  const [eu, us] = [await start("eu"), await start("us")];
  for (const service of ["raft", "relay-nodeStream", "relay-http", "pledge", "wrapping-key-fetch", "introduce-node"]) {
    us.peers.serve(service, () => undefined);
    expect(await eu.peers.open(us.address, service, "us")).toHaveProperty(
      "failure.message",
      expect.stringContaining("different regions"),
    );
  }
  expect(codeOf(await eu.peers.open(us.address, "region-messages", "ap"))).toBe("unavailable");
});

test("listeners hear when a region appears, fails, returns and is forgotten", () => {
  const directory = new RegionDirectory("eu");
  const heard: unknown[] = [];
  directory.onChange((region) => heard.push([directory.names().includes(region), directory.isReachable(region)]));
  for (const states of [[true], [true, false], [false, false], [false, true], []])
    directory.update(states.map((isReachable, at) => ({ region: "us", address: `a:${at}`, isReachable })));
  expect(heard).toEqual([
    [true, true],
    [true, false],
    [true, true],
    [false, false],
  ]);
});
