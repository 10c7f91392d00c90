import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2, createSecureServer } from "node:http2";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { methods } from "#core/rpc";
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

test.concurrent.each([
  [USER, "ready"],
  ["-no-color", "-ca-cert"],
  [CA, "-client-cert"],
  [`${USER} -tls-server-name other`, "-tls-server-name"],
])("node status %s prints %s", async (flags, expected) => {
  expect((await run(`node status -address ${secure(client)} ${flags}`)).out).toContain(expected);
});

test("an agent warns before and after its certificate expires", () => {
  const tls = {
    rpc: true,
    ca_file: path("drover-agent-ca.pem"),
    cert_file: path("global-client-drover.pem"),
    key_file: path("global-client-drover-key.pem"),
  };
  let nowMs = Date.now();
  const options = { settings: { tls }, region: "global" } as AgentOptions;
  const opened = orThrow(AgentTls.open(options, { ...systemClock, nowMs: () => nowMs }));
  const warnings: string[] = [];
  for (const days of [-31, -29, 1]) {
    nowMs = Date.parse(new X509Certificate(files("client").cert).validTo) + days * 86_400_000;
    opened?.watchExpiry({ log: (_level, message) => void warnings.push(message) });
  }
  expect(warnings).toEqual([expect.stringContaining("expires on"), expect.stringContaining("expired on")]);
});

test("SIGHUP keeps open requests, and loads only usable certificates", async () => {
  const waiting = ask(leader, "/v1/jobs?index=99999&wait=2s");
  await run("tls cert create -server -region new -additional-dnsname server.global.nomad");
  copyFileSync(path("new-server-drover.pem"), path("global-server-drover.pem"));
  leader.agent.signal("SIGHUP");
  await until("the refusal", () => leader.agent.output.includes("is not its key"));
  expect(await ask(leader, "/v1/jobs", { servername: "server.global.drover" })).toContain("[]");
  copyFileSync(path("new-server-drover-key.pem"), path("global-server-drover-key.pem"));
  leader.agent.signal("SIGHUP");
  await until("the reload", () => leader.agent.output.includes("reloaded"));
  expect(await ask(leader, "/v1/jobs", { servername: "server.global.nomad" })).toContain("[]");
  expect(await waiting).toContain("[]");
});

test("a client refuses another client that poses as a server", async () => {
  const { rpc } = await freePorts();
  const impostor = createSecureServer(files("client")).listen(rpc, "127.0.0.1");
  await once(impostor, "listening");
  await ask(client, `/v1/agent/servers?address=127.0.0.1:${rpc}`, { method: "PUT" });
  await expect.poll(() => ask(client, "/v1/agent/health"), { timeout: 20_000 }).toContain("lacks the name");
  impostor.close();
});
