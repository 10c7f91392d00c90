import { expect, test, vi } from "vitest";
import { err, ok, Prng } from "#core/base";
import { ManualTime } from "#test/clients";
import type { TaskContext } from "./contract.ts";
import { TemplateChanges } from "./template-changes.ts";

test.each(["EMFILE", "ENOMEM", "EAGAIN"])("a script that cannot start because of %s is tried again", async (code) => {
  const [timers, fail, emit] = [new ManualTime(), vi.fn(), vi.fn()];
  const exec = vi.fn().mockResolvedValue(err("io", `spawn /bin/sh ${code}`));
  const context: unknown = {
    environment: { timers, random: new Prng(1) },
    signal: new AbortController().signal,
    control: { running: () => Promise.resolve("run"), fail },
    driver: { exec },
    scope: () => ({ env: {}, node: {} }),
    emit,
  };
  const script = { command: "reload", args: [], timeoutMs: 600_000, failsTask: true, isRunAtFirst: false };
  const ran = new TemplateChanges(context as TaskContext).runScript(script);
  for (let round = 0; round < 4; round++) await timers.pass(30_000);
  expect(fail).not.toHaveBeenCalled();
  expect(emit).toHaveBeenCalledOnce();
  exec.mockResolvedValue(err("io", "spawn reload ENOENT"));
  await timers.pass(30_000);
  await ran;
  expect(fail).toHaveBeenCalledOnce();
});

test("a script waits for its driver, and fails only if it is cut off again and again", async () => {
  const [timers, fail] = [new ManualTime(), vi.fn()];
  let isAway = true;
  const exec = vi.fn(async () => {
    isAway = true;
    return err("io", "the connection was reset");
  });
  const context: unknown = {
    environment: { timers, random: new Prng(1) },
    signal: new AbortController().signal,
    control: { running: () => Promise.resolve("run"), fail },
    driver: { exec, confirm: async () => (isAway ? err("unavailable", "no answer") : ok(undefined)) },
    scope: () => ({ env: {}, node: {} }),
    emit: vi.fn(),
  };
  const script = { command: "reload", args: [], timeoutMs: 5_000, failsTask: true, isRunAtFirst: false };
  void new TemplateChanges(context as TaskContext).runScript(script);
  for (let runs = 0; runs <= 5; runs++) {
    await timers.pass(60_000);
    expect([exec.mock.calls.length, fail.mock.calls.length]).toEqual([runs, 0]);
    isAway = false;
  }
  await timers.pass(1_000);
  expect(fail).toHaveBeenCalledOnce();
});
