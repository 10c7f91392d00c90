import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2, createSecureServer } from "node:http2";
import { get } from "node:https";
import { type AddressInfo, createConnection } from "node:net";
import { join } from "node:path";
import { Duplex, PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { methods } from "#core/rpc";
import { splitAddress } from "#server/peers";
import { type AgentOptions, AgentTls } from "#cli/agent";
import { systemClock } from "#cli/platform";
import { AgentProcess, drover, freePorts, type RegionServer, ServerRegion, until } from "#test/support";

const region = new ServerRegion();
const path = (name: string) => join(region.folder, name);
const run = (line: string) => drover(line.split(" "), region.folder);
const secure = ({ address }: { address: string }) => address.replace("http", "https");
const files = (role: string) => ({
  ca: readFileSync(path("drover-agent-ca.pem")),
  cert: readFileSync(path(`global-${role}-drover.pem`)),
  key: readFileSync(path(`global-${role}-drover-key.pem`)),
});
const block = (role: string) => `tls {
  http = true
  rpc = true
  verify_https_client = true
  ca_file = "drover-agent-ca.pem"
  cert_file = "global-${role}-drover.pem"
  key_file = "global-${role}-drover-key.pem"
}`;
const CA = "-ca-cert drover-agent-ca.pem";
const USER = `${CA} -client-cert global-cli-drover.pem -client-key global-cli-drover-key.pem`;
let leader: RegionServer;
let client: AgentProcess;

function ask(agent: { address: string }, url: string, options = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    get(secure(agent) + url, { ...files("cli"), agent: false, ...options }, (answer) => resolve(text(answer))).on(
      "error",
      reject,
    );
  });
}

function callAsPeer(scheme: string, options: object): Promise<string> {
  const session = connectHttp2(`${scheme}://${leader.rpcAddress}`, options).on("error", () => undefined);
  return new Promise<string>((resolve) => {
    const call = session.request({ ":method": "POST", ":path": methods.peer.path }).end().resume();
    call.on("trailers", (trailers) => resolve(decodeURIComponent(String(trailers["grpc-message"]))));
    call.on("error", () => undefined).on("close", () => resolve("closed"));
  }).finally(() => session.destroy());
}

/** Returns the settings of an agent that uses the certificate `name`. */
function optionsWith(name: string): AgentOptions {
  const tls = {
    rpc: true,
    ca_file: path("drover-agent-ca.pem"),
    cert_file: path(`${name}.pem`),
    key_file: path(`${name}-key.pem`),
  };
  return { settings: { tls }, region: "global" } as AgentOptions;
}

/**
 * Creates a certificate for `otherRegion` that is valid in the test's region only through its Nomad-style name, such as
 * `server.global.nomad`.
 */
async function createCompatible(role: string, otherRegion: string): Promise<{ cert: Buffer; key: Buffer }> {
  await run(`tls cert create -${role} -region ${otherRegion} -additional-dnsname ${role}.global.nomad`);
  const name = `${otherRegion}-${role}-drover`;
  return { cert: readFileSync(path(`${name}.pem`)), key: readFileSync(path(`${name}-key.pem`)) };
}

function fingerprintOf(name: string): string {
  return new X509Certificate(readFileSync(path(`${name}.pem`))).fingerprint;
}

beforeAll(async () => {
  await run("tls ca create");
  await Promise.all(["server", "client", "cli"].map((role) => run(`tls cert create -${role}`)));
  const [first, second] = [await region.add(), await region.add()];
  const joining = `server {\nbootstrap_expect = 2\nretry_join = ["${first.gossipAddress}", "${second.gossipAddress}"]\n}`;
  first.config = second.config = [joining, block("server")];
  second.config = [...second.config, "client { enabled = true }"];
  await Promise.all([first.start(), second.start()]);
  leader = await until("a leader", async () => {
    const named = await ask(first, "/v1/status/leader");
    return region.servers.find(({ rpcAddress }) => named.includes(rpcAddress));
  });
  writeFileSync(path("client.hcl"), block("client"));
  const args = ["-client", "-config", "client.hcl", "-data-dir", path("client"), "-servers", leader.rpcAddress];
  client = await AgentProcess.start(args, region.folder, undefined, "started");
  await until("two ready nodes", async () => (await ask(client, "/v1/nodes")).match(/"ready"/g)?.length === 2);
}, 120_000);

afterAll(async () => {
  await client?.stop();
  await region.close();
});

test("HTTP refuses plain text and callers without a certificate", async () => {
  for (const agent of [leader, client]) {
    await expect(fetch(agent.address)).rejects.toThrow("fetch failed");
    await expect(ask(agent, "/", { cert: undefined, key: undefined })).rejects.toThrow(
      /certificate required|hang up|ECONNRESET/,
    );
  }
});

test("RPC accepts only agents, and only servers as peers", async () => {
  expect(await callAsPeer("http", {})).toBe("closed");
  expect(await callAsPeer("https", { ca: files("cli").ca })).toBe("closed");
  expect(await callAsPeer("https", files("cli"))).toBe("closed");
  expect(await callAsPeer("https", files("client"))).toContain("not that of a server");
  expect(await callAsPeer("https", files("server"))).toContain("greeting");
});

test("silent connections from the address of a node neither refuse nor end its handshake", async () => {
  const open = () => createConnection(splitAddress(leader.rpcAddress)).on("error", () => undefined);
  const flood = async (): Promise<void> => {
    const silent = Array.from({ length: 300 }, () => open().resume());
    onTestFinished(() => silent.forEach((socket) => socket.destroy()));
    await until("the server has ended the surplus", () => silent.filter(({ closed }) => !closed).length <= 256);
  };
  await flood();
  // The server's answer is held back during the second flood, as a long round trip would do.
  const [wire, answers] = [open(), new PassThrough()];
  onTestFinished(() => void wire.destroy());
  const socket = Duplex.from({ readable: answers, writable: wire });
  const secured = connectTls({ ...files("client"), socket, servername: "localhost" }).on("error", () => undefined);
  await once(wire, "readable");
  await flood();
  wire.pipe(answers);
  const { done } = await secured[Symbol.asyncIterator]().next();
  expect(done).toBe(false);
});

test("RPC accepts server and client certificates with Nomad-style names", async () => {
  const [server, node] = await Promise.all([createCompatible("server", "old"), createCompatible("client", "old")]);
  const { ca } = files("cli");
  expect(await callAsPeer("https", { ca, ...server })).toContain("greeting");
  expect(await callAsPeer("https", { ca, ...node })).toContain("not that of a server");
});

test("after a reload, an agent presents its new certificate when it connects to a server", async () => {
  await Promise.all([createCompatible("client", "first"), createCompatible("client", "second")]);
  const server = createSecureServer({ ...files("server"), requestCert: true }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const tls = orThrow(AgentTls.open(optionsWith("first-client-drover"), systemClock)) as AgentTls;
  const presented = async (): Promise<string> => {
    const socket = tls.secure(createConnection((server.address() as AddressInfo).port, "127.0.0.1"));
    const [accepted] = (await once(server, "secureConnection")) as [TLSSocket];
    const { fingerprint } = accepted.getPeerCertificate();
    socket.destroy();
    return fingerprint;
  };
  expect(await presented()).toBe(fingerprintOf("first-client-drover"));
  for (const end of [".pem", "-key.pem"])
    copyFileSync(path(`second-client-drover${end}`), path(`first-client-drover${end}`));
  orThrow(tls.reload());
  expect(await presented()).toBe(fingerprintOf("second-client-drover"));
});

test.concurrent.each([
  [USER, "ready"],
  ["-no-color", "-ca-cert"],
  [CA, "-client-cert"],
  [`${USER} -tls-server-name other`, "-tls-server-name"],
])("node status %s prints %s", async (flags, expected) => {
  expect((await run(`node status -address ${secure(client)} ${flags}`)).out).toContain(expected);
});

test("an agent warns before and after its certificate expires", () => {
  let nowMs = Date.now();
  const opened = orThrow(AgentTls.open(optionsWith("global-client-drover"), { ...systemClock, nowMs: () => nowMs }));
  const warnings: string[] = [];
  for (const days of [-31, -29, 1]) {
    nowMs = Date.parse(new X509Certificate(files("client").cert).validTo) + days * 86_400_000;
    opened?.watchExpiry({ log: (_level, message) => void warnings.push(message) });
  }
  expect(warnings).toEqual([expect.stringContaining("expires on"), expect.stringContaining("expired on")]);
});

test("SIGHUP keeps open requests, and loads only usable certificates", async () => {
  const waiting = ask(leader, "/v1/jobs?index=99999&wait=2s");
  await createCompatible("server", "new");
  copyFileSync(path("new-server-drover.pem"), path("global-server-drover.pem"));
  leader.agent.signal("SIGHUP");
  await until("the refusal", () => leader.agent.output.includes("is not its key"));
  expect(await ask(leader, "/v1/jobs", { servername: "server.global.drover" })).toContain("[]");
  copyFileSync(path("new-server-drover-key.pem"), path("global-server-drover-key.pem"));
  leader.agent.signal("SIGHUP");
  await until("the reload", () => leader.agent.output.includes("reloaded the certificates"));
  expect(await ask(leader, "/v1/jobs", { servername: "server.global.nomad" })).toContain("[]");
  expect(await waiting).toContain("[]");
});

test("after SIGHUP, new RPC connections get the new certificate, and accept its Nomad-style name", async () => {
  const tls = orThrow(AgentTls.open(optionsWith("global-client-drover"), systemClock)) as AgentTls;
  const socket = tls.secure(createConnection(splitAddress(leader.rpcAddress))) as TLSSocket;
  onTestFinished(() => void socket.destroy());
  await once(socket, "secureConnect");
  expect(socket.getPeerCertificate().fingerprint).toBe(fingerprintOf("new-server-drover"));
});

test("a client refuses another client that poses as a server", async () => {
  const { rpc } = await freePorts();
  const impostor = createSecureServer(files("client")).listen(rpc, "127.0.0.1");
  await once(impostor, "listening");
  await ask(client, `/v1/agent/servers?address=127.0.0.1:${rpc}`, { method: "PUT" });
  await expect.poll(() => ask(client, "/v1/agent/health"), { timeout: 20_000 }).toContain("lacks the name");
  impostor.close();
});
