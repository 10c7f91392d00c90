import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test as anywhere } from "vitest";
import { canRefuseDescriptors, startDescriptorSender } from "#test/clients";
import { GUEST_AGENT_SOCKET, MONITOR_SOCKET } from "./arguments.ts";
import { GuestAgent } from "./guest-agent.ts";
import { pressPowerButton } from "./monitor.ts";

const test = anywhere.runIf(canRefuseDescriptors());
const folder = mkdtempSync(join(tmpdir(), "drover-qemu-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("the monitor cannot send descriptors", async () => {
  const { pid, outcome } = await startDescriptorSender(folder, "listen", MONITOR_SOCKET, "system_powerdown (qemu)");
  expect([await pressPowerButton(pid), await outcome]).toEqual([true, "refused"]);
});

test("the guest agent cannot send descriptors", async () => {
  const { pid, outcome } = await startDescriptorSender(folder, "listen", GUEST_AGENT_SOCKET, "{}");
  await expect(new GuestAgent(pid).run({ words: ["true"] }, new AbortController().signal)).rejects.toThrow("broken");
  expect(await outcome).toBe("refused");
});
