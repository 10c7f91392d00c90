import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { ManualTime } from "#test/clients";
import { Connections } from "./connections.ts";

test("a silent connection is reset, so that the kernel discards what it has not delivered", async () => {
  const silent = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void silent.close());
  await once(silent, "listening");
  const time = new ManualTime();
  const connections = new Connections(time, (tcp) => tcp);
  connections.openStream(`127.0.0.1:${(silent.address() as AddressInfo).port}`, "lane", "us");
  const [accepted] = (await once(silent, "connection")) as [Socket];
  await once(accepted, "data");
  const ending = once(accepted, "end").catch((error: NodeJS.ErrnoException) => error.code);
  await time.pass(8000);
  expect(await ending).toBe("ECONNRESET");
});
