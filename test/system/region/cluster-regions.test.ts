import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect } from "node:http2";
import { afterAll, beforeAll, expect, test } from "vitest";
import { methods } from "#core/rpc";
import { checkout, drover, until } from "#test/support";

/** The cluster uses a range of ports that begins here. The range lies above those of the other tests. */
const port = ["-http-port", String(32_100 + 100 * randomInt(6))];
const size = ["-regions", "eu,ap", "-servers", "3", "-clients", "1"];
const cluster = spawn(process.execPath, [join(checkout, "bin/drover"), "cluster", ...size, ...port]);
const exited = once(cluster, "exit");
let output = "";
for (const stream of [cluster.stdout, cluster.stderr])
  stream.on("data", (chunk: Buffer) => (output += chunk.toString()));

const printed = (label: string): string => new RegExp(`${label}[= ]+(\\S+)`).exec(output)?.[1] ?? "";
const act = (action: string, name: string) => drover(["cluster", action, ...port, name], tmpdir());
const fileOf = (name: string): Buffer => readFileSync(join(printed("DROVER_CACERT"), "..", name));

async function send(name: string, path: string): Promise<string> {
  const headers = { "X-Nomad-Token": printed("DROVER_TOKEN") };
  const sent = request(printed(name) + path, { headers, ca: fileOf("ca.pem"), agent: false });
  return text(((await once(sent.end(), "response")) as [IncomingMessage])[0]);
}

beforeAll(async () => {
  await until("the cluster starts", () => output.includes("Ctrl-C") || cluster.exitCode !== null, 170_000);
  expect(output).toContain("The cluster is ready");
}, 180_000);

afterAll(async () => {
  cluster.kill("SIGINT");
  await exited;
});

test("the certificate of another region's server cannot open a node stream", async () => {
  const address = JSON.parse(await send("ap-server-1", "/v1/status/leader")) as string;
  const statusFor = async (name: string): Promise<unknown> => {
    const tls = { ca: fileOf("ca.pem"), cert: fileOf(`${name}.pem`), key: fileOf(`${name}-key.pem`) };
    const session = connect(`https://${address}`, tls).on("error", () => undefined);
    const call = session.request({ ":method": "POST", ":path": methods.nodeStream.path });
    const [headers] = (await once(call, "response").finally(() => session.destroy())) as [Record<string, unknown>];
    return headers["grpc-status"];
  };
  expect([await statusFor("ap-client"), await statusFor("eu-server")]).toEqual([undefined, "12"]);
});

test("a client forwards to another region, except while that region is cut off", async () => {
  expect(await send("eu-client-1", "/v1/nodes?region=ap")).toContain("ap-client-1");
  expect((await act("cut", "pa")).out).toMatch(
    /no agent or region "pa"\nhint: its regions are eu, .*ap, and its agents/,
  );
  await act("cut", "ap");
  expect(await send("eu-client-1", "/v1/nodes?region=ap")).toBe("No path to region");
  expect(await send("ap-client-1", "/v1/nodes")).toContain("ap-client-1");
  await act("heal", "ap");
  expect(await send("eu-client-1", "/v1/nodes?region=ap")).toContain("ap-client-1");
});

test("requests reach a region after its leader was killed", async () => {
  const rpcPort = Number(/:(\d+)/.exec(await send("eu-server-1", "/v1/status/leader?region=ap"))?.[1]);
  const leader = [1, 2, 3]
    .map((number) => `ap-server-${number}`)
    .find((name) => printed(name).endsWith(`:${rpcPort - 1}`));
  expect((await act("kill", leader ?? "")).code).toBe(0);
  await until("the new leader answers", async () =>
    (await send("eu-server-1", "/v1/nodes?region=ap")).includes("ap-client-1"),
  );
});
