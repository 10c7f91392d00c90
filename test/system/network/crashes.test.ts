import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { eventLines, killStrays, until } from "#test/support";
import { canRun, hostAddress, Machine, PLUGINS } from "./machine.ts";

const CHAIN = ["loopback", "bridge", "firewall", "portmap"];
const BRIDGE = { Mode: "bridge" };

let machine: Machine;

/**
 * Wraps a real CNI plugin so that a test can pause it. If a file such as `ADD-bridge` exists for its command and name,
 * the wrapper renames that file to `held`, and waits until the test removes it.
 */
function makeHoldable(name: string): void {
  const held = machine.path("held");
  const wait = `mv ${machine.path(`$CNI_COMMAND-${name}`)} ${held} 2>/dev/null && while [ -e ${held} ]; do sleep 0.05; done`;
  writeFileSync(machine.path(`plugins/${name}`), `#!/bin/sh\n${wait}\nexec ${PLUGINS}/${name}\n`, { mode: 0o755 });
}

/**
 * Kills the agent once in each step. The plugin that the killed agent started continues only after the next agent has
 * started.
 */
async function killDuring(steps: readonly string[], begin: () => Promise<void>): Promise<void> {
  for (const step of steps) writeFileSync(machine.path(step), "");
  await begin();
  for (const step of steps) {
    await until(`${step} is held`, () => !existsSync(machine.path(step)));
    await machine.agent.kill();
    await machine.startAgent();
    rmSync(machine.path("held"));
  }
}

describe.runIf(canRun)("nothing of a network is left behind", () => {
  beforeAll(async () => {
    machine = new Machine();
    for (const folder of ["plugins", "cni"]) mkdirSync(machine.path(folder));
    for (const name of CHAIN) makeHoldable(name);
    // This network has only one address for allocations.
    machine.addNetwork("tiny", "10.61.0.0/30");
    await machine.start();
  });
  afterEach(async () => {
    await machine.stopJobs();
    await until("the network is clean", async () => (await machine.traces()).length === 0).catch(() => undefined);
    expect(await machine.traces()).toEqual([]);
  });
  afterAll(() => machine.stop());

  test("if the agent is killed in each plugin that creates or removes it", async () => {
    await killDuring(
      CHAIN.map((name) => `ADD-${name}`),
      () => machine.serve("steps", BRIDGE),
    );
    const address = hostAddress(await machine.allocation("steps"));
    // Without host networks, the port is mapped on the second address of the node too.
    expect(await machine.page(address.replace("10.1.", "10.2."), "neighbour")).toBe("steps");
    expect((await machine.traces()).filter((trace) => trace.startsWith("/run/cni"))).toHaveLength(1);
    await killDuring(CHAIN.map((name) => `DEL-${name}`).toReversed(), () => machine.stopJobs());
  });

  test("if the journal of the hooks is lost while the task runs, and its network namespace is deleted", async () => {
    await machine.serve("journal", BRIDGE);
    const before = await machine.allocation("journal");
    const traces = await machine.traces();
    await machine.agent.kill();
    expect(
      await machine.shell(`find $0/data/client -type f -path '*hooks*' -path '*${before.ID}*' -print -delete`),
    ).not.toBe("");
    await machine.startAgent();
    await until("the task restarts", () =>
      machine.agent.call(`/v1/client/allocation/${before.ID}/restart`, {}).then(
        () => true,
        () => false,
      ),
    );
    await until("the task has started again", async () => {
      const events = eventLines(await machine.allocation("journal"));
      return events.filter((event) => event.startsWith("Started")).length === 2;
    });
    expect(await machine.page(hostAddress(before))).toBe("journal");
    expect(await machine.traces()).toEqual(traces);
    await machine.shell(`ip netns delete ${before.ID}`);
  });

  test("after a reboot, when the task starts again with a new network", async () => {
    const RestartPolicy = { Attempts: 2, Interval: 600e9, Delay: 1e8, Mode: "fail" };
    await machine.serve("reboot", { Mode: "cni/tiny" }, "cat /proc/sys/kernel/random/boot_id", { RestartPolicy });
    await machine.allocation("reboot");
    const before = await machine.page("10.61.0.2:80");
    await machine.reboot();
    expect(await machine.page("10.61.0.2:80")).not.toBe(before);
  });

  test("if the whole data directory is lost", async () => {
    await machine.serve("lost", BRIDGE);
    await machine.allocation("lost");
    await machine.agent.kill();
    killStrays(machine.folder);
    rmSync(machine.path("data"), { recursive: true, maxRetries: 5 });
    expect(await machine.traces()).not.toEqual([]);
    await machine.startAgent();
  });
});
