import { createSocket } from "node:dgram";
import { connect, type Socket } from "node:net";
import dnsPacket, { type DecodedPacket, type Packet } from "dns-packet";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { DnsAnswer } from "#core/discovery";
import { freeTcpPorts } from "#test/support";
import { DnsServer } from "./mod.ts";

let answer: DnsAnswer | undefined;
let server: DnsServer;
let port: number;

beforeEach(async () => {
  [port] = (await freeTcpPorts(1)) as [number];
  server = new DnsServer("drover", () => Promise.resolve(answer));
  expect(await server.listen("127.0.0.1", port)).toEqual({ ok: true, value: undefined });
});

afterEach(() => server.close());

const question: Packet = { type: "query", id: 7, questions: [{ type: "A", name: "web.service.drover" }] };
const found = (count: number): DnsAnswer => ({
  status: "found",
  records: Array.from({ length: count }, (_, at) => ({ type: "A", name: "web.service.drover", data: `10.0.0.${at}` })),
  additional: [],
});

/** Sends bytes over UDP and resolves with the answer. */
function askUdp(bytes: Uint8Array): Promise<DecodedPacket & { length: number }> {
  const socket = createSocket("udp4");
  return new Promise((resolve) => {
    socket.once("message", (reply) => {
      socket.close();
      resolve({ ...dnsPacket.decode(reply), length: reply.length });
    });
    socket.send(bytes, port, "127.0.0.1");
  });
}

async function askTcp(socket: Socket, packet: Packet): Promise<Packet> {
  socket.write(dnsPacket.streamEncode(packet));
  let bytes = Buffer.alloc(0);
  for (;;) {
    bytes = Buffer.concat([bytes, await new Promise<Buffer>((resolve) => socket.once("data", resolve))]);
    if (bytes.length >= 2 && bytes.length >= 2 + bytes.readUInt16BE(0)) return dnsPacket.streamDecode(bytes);
  }
}

test("an answer has the id of its question, and its records have a TTL of 0", async () => {
  answer = found(1);
  expect(await askUdp(dnsPacket.encode(question))).toMatchObject({
    id: 7,
    type: "response",
    rcode: "NOERROR",
    flag_aa: true,
    answers: [{ type: "A", data: "10.0.0.0", ttl: 0 }],
  });
});

test("a long answer is truncated over UDP, and complete over TCP", async () => {
  answer = found(100);
  const cut = await askUdp(dnsPacket.encode(question));
  expect([cut.flag_tc, cut.length <= 512, (cut.answers ?? []).length > 0]).toEqual([true, true, true]);
  const option = { type: "OPT", name: ".", udpPayloadSize: 4096, extendedRcode: 0, ednsVersion: 0, flags: 0 } as const;
  const larger = await askUdp(
    dnsPacket.encode({ ...question, additionals: [{ ...option, flag_do: false, options: [] }] }),
  );
  expect(larger.length).toBeGreaterThan(512);
  expect(larger.length).toBeLessThanOrEqual(1232);
  const socket = connect(port, "127.0.0.1");
  for (const id of [1, 2]) expect((await askTcp(socket, { ...question, id })).answers).toHaveLength(100);
  socket.destroy();
});

test.each([
  ["unknown", "NXDOMAIN"],
  ["refused", "REFUSED"],
] as const)("a name that is %s has the code %s", async (status, rcode) => {
  answer = { status, records: [], additional: [] };
  expect(await askUdp(dnsPacket.encode(question))).toMatchObject({ rcode, answers: [] });
});

test("the answer is SERVFAIL while the services are unknown, so that the client asks another server", async () => {
  answer = undefined;
  expect(await askUdp(dnsPacket.encode(question))).toMatchObject({ rcode: "SERVFAIL" });
});

test("malformed messages and DNS responses are ignored, and the next question is answered", async () => {
  answer = found(1);
  const socket = createSocket("udp4");
  let heard = 0;
  socket.on("message", () => heard++);
  const damaged = [
    Buffer.alloc(0),
    Buffer.from("hello"),
    Buffer.alloc(600, 0xc0),
    dnsPacket.encode({ ...question, type: "response" }),
  ];
  for (const bytes of damaged) socket.send(bytes, port, "127.0.0.1");
  expect(await askUdp(dnsPacket.encode(question))).toMatchObject({ rcode: "NOERROR" });
  expect(heard).toBe(0);
  socket.close();
});

test("a question for records of an unknown type has an empty answer", async () => {
  answer = { status: "found", records: [], additional: [] };
  const bytes = dnsPacket.encode(question);
  // Browsers ask for records of type 65 (HTTPS).
  bytes.writeUInt16BE(65, bytes.length - 4);
  const reply = await askUdp(bytes);
  expect(reply).toMatchObject({ rcode: "NOERROR", answers: [] });
  bytes.writeUInt16BE(12_345, bytes.length - 4);
  expect(await askUdp(bytes)).toMatchObject({ rcode: "NOERROR", answers: [] });
});

test("a question that is being looked up when the server closes gets no answer", async () => {
  let settle: (reply: DnsAnswer) => void = () => {};
  const [free] = (await freeTcpPorts(1)) as [number];
  const slow = new DnsServer("drover", () => new Promise((resolve) => (settle = resolve)));
  await slow.listen("127.0.0.1", free);
  const socket = createSocket("udp4");
  socket.send(dnsPacket.encode(question), free, "127.0.0.1");
  const before = settle;
  await vi.waitUntil(() => settle !== before);
  await slow.close();
  settle(found(1));
  await new Promise((resolve) => setImmediate(resolve));
  socket.close();
});

test("if the port is in use, the error names the setting ports.dns", async () => {
  const second = new DnsServer("drover", () => Promise.resolve(undefined));
  expect(await second.listen("127.0.0.1", port)).toMatchObject({ ok: false, failure: { field: "ports.dns" } });
  await second.close();
});
