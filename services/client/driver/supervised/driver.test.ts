import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { ok } from "#core/base";
import type { DriverCapabilities, DriverContext } from "#client/driver/contract";
import { identify } from "#client/process";
import { SupervisedDriver } from "./driver.ts";

class PlainDriver extends SupervisedDriver {
  readonly name = "plain";
  readonly capabilities = {} as DriverCapabilities;
  fingerprint = vi.fn();
  plan = vi.fn();
}

test("a task has exited even if its shell cannot record that yet", async () => {
  const child = spawn("cat");
  onTestFinished(() => void child.kill());
  const status = { runId: "a", pid: child.pid, task: identify(child.pid!) };
  const supervisor = { attach: () => Promise.resolve(ok(status)), exitTimeMs: () => undefined };
  const driver = new PlainDriver({ supervisor } as unknown as DriverContext);
  await driver.recover("a", { exited: vi.fn(), noticed: vi.fn() });
  expect(driver.exitTimeMs("a")).toBeUndefined();
  child.stdin.end();
  await once(child, "exit");
  expect(driver.exitTimeMs("a")).toBe("unknown");
});
