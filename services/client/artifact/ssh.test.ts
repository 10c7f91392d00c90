import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { reachableAddress, sshConfig } from "./ssh.ts";

const addresses = new Map([
  [new URL("ssh://git@Example.com/a"), "192.0.2.1"],
  [new URL("ssh://example.com:2222/b"), "2001:db8::1"],
]);

test.skipIf(spawnSync("ssh", ["-V"]).error).each([
  ["22", "192.0.2.1", "example.com"],
  ["2222", "2001:db8::1", "[example.com]:2222"],
])("on port %s, ssh connects to %s and expects the key of %s", (port, address, name) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-ssh-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "config"), sshConfig(addresses));
  const settings = execFileSync("ssh", ["-GT", "-F", "config", "-p", port, "git@Example.com"], { cwd: folder });
  expect(settings.toString().split("\n")).toEqual(
    expect.arrayContaining([`hostname ${address}`, `hostkeyalias ${name}`]),
  );
});

test("an address on which nothing listens is passed over", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const chosen = await reachableAddress(["::1", "127.0.0.1"], (server.address() as AddressInfo).port);
  server.close();
  expect(chosen).toBe("127.0.0.1");
});
