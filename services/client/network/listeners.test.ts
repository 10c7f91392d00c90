import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { describe, expect, test } from "vitest";
import { refusePortsInUse } from "./listeners.ts";

/** No other test listens on these addresses. */
const [OWN, OTHER] = ["127.7.7.1", "127.7.7.2"];
const isRefused = async (address: string, port: number) => Boolean(await refusePortsInUse([{ address, port }]));

describe.runIf(process.platform === "linux")("a mapping", () => {
  test.each([
    [OWN, "", true],
    [OWN, OWN, true],
    [OWN, OTHER, false],
    [undefined, OTHER, true],
  ])("beside a listener on %s is refused on %j: %s", async (host, address, expected) => {
    await using server = createServer().listen(0, host);
    await once(server, "listening");
    expect(await isRefused(address, (server.address() as AddressInfo).port)).toBe(expected);
  });

  test("is refused beside a UDP socket, unless that is connected", async () => {
    await using socket = createSocket("udp4").bind(0, OWN);
    await once(socket, "listening");
    expect(await isRefused(OWN, socket.address().port)).toBe(true);
    socket.connect(9, OTHER);
    await once(socket, "connect");
    expect(await isRefused(OWN, socket.address().port)).toBe(false);
  });

  test("may have the port of an outgoing connection, whether that is open or in TIME_WAIT", async () => {
    await using server = createServer().listen(0, OTHER);
    await once(server, "listening");
    const socket = connect({ host: OTHER, port: (server.address() as AddressInfo).port, localAddress: OWN });
    await once(socket, "connect");
    const port = socket.localPort as number;
    const whileOpen = await isRefused(OWN, port);
    await once(socket.end(), "close");
    expect([whileOpen, await isRefused(OWN, port)]).toEqual([false, false]);
  });
});
