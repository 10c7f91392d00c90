import { expect, onTestFinished, test, vi } from "vitest";
import { err } from "#core/base";
import { TaskCSIPluginConfig } from "#core/model";
import { empty } from "#core/schema";
import { eventually, ManualTime } from "#test/clients";
import { PluginInstances } from "./plugins.ts";
import * as protocol from "./protocol.ts";

test("the health timeout of a plugin does not run while the agent cannot open a socket", async () => {
  const [time, onTimeout] = [new ManualTime(), vi.fn()];
  const probe = vi.spyOn(protocol, "probe").mockResolvedValue(err("unavailable", "connect EMFILE"));
  onTestFinished(() => probe.mockRestore());
  const watch = new PluginInstances({ clock: time, timers: time }, vi.fn()).watch({
    allocId: "a",
    config: empty(TaskCSIPluginConfig, { healthTimeoutNs: 1e8 }),
    socketFolder: "",
    mountsPath: "",
    running: Promise.resolve(true),
    onHealthy: vi.fn(),
    onTimeout,
  });
  await eventually("the timeout", async () => {
    if (probe.mock.calls.length > 5) probe.mockResolvedValue(err("unavailable", "connect ECONNREFUSED"));
    await time.pass(100);
    return onTimeout.mock.calls.length > 0;
  });
  watch[Symbol.dispose]();
  expect(onTimeout).toHaveBeenCalledWith("connect ECONNREFUSED");
});

test("a plugin is probed once more if the agent has stalled past its health timeout", async () => {
  const [time, onTimeout] = [new ManualTime(), vi.fn()];
  const probe = vi.spyOn(protocol, "probe").mockResolvedValue(err("unavailable", "after the stall"));
  probe.mockImplementationOnce(() => time.pass(60_000).then(() => err("unavailable", "before the stall")));
  onTestFinished(() => probe.mockRestore());
  const watch = new PluginInstances({ clock: time, timers: time }, vi.fn()).watch({
    allocId: "a",
    config: empty(TaskCSIPluginConfig, { healthTimeoutNs: 30e9 }),
    socketFolder: "",
    mountsPath: "",
    running: Promise.resolve(true),
    onHealthy: vi.fn(),
    onTimeout,
  });
  await eventually("the timeout", async () => {
    if (probe.mock.calls.length > 0) await time.pass(100);
    return onTimeout.mock.calls.length > 0;
  });
  watch[Symbol.dispose]();
  expect(onTimeout).toHaveBeenCalledWith("after the stall");
});
