import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { until } from "#test/support";
import { canRun, Machine } from "./machine.ts";

let machine: Machine;

const onPort = (Value: number, Mode = "bridge") => ({
  Mode,
  DynamicPorts: null,
  ReservedPorts: [{ Label: "http", Value }],
});

describe.runIf(canRun)("a mapped port", () => {
  beforeAll(async () => {
    machine = new Machine();
    await machine.start("", 'consul { address = "127.0.0.1:8555" }');
    await machine.shell("busybox httpd -p 127.0.0.1:2222 -h /run");
  });
  afterAll(() => machine.stop());

  test.concurrent.each([
    [2222, "a program on the node listens on it"],
    [8555, "it belongs to Consul"],
  ])("cannot be %i, because %s", async (port, reason) => {
    await machine.serve(`on-${port}`, onPort(port), undefined, { RestartPolicy: { Attempts: 0, Mode: "fail" } });
    const { TaskStates } = await machine.allocation(`on-${port}`, "failed");
    expect(JSON.stringify(TaskStates)).toContain(`port ${port} cannot be mapped, because ${reason}`);
  });

  test("of a stopped allocation is removed before the next holder starts, even after a takeover", async () => {
    const task = (Name: string, script: string, Lifecycle?: object) => ({
      Name,
      Lifecycle,
      LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
      Driver: "raw_exec",
      Config: { command: "/bin/sh", args: ["-c", script] },
    });
    const linger = task("linger", "until [ -e /run/leave ]; do sleep 0.1; done", { Hook: "poststop" });
    await machine.serve("old", onPort(9090), undefined, { Tasks: [task("main", "exec sleep 600"), linger] });
    const old = await machine.allocation("old");
    await machine.agent.kill();
    await machine.startAgent();
    await machine.agent.call("/v1/job/old", undefined, "DELETE");
    await machine.serve("new", onPort(9090, "host"));
    const events = await until("the new allocation waits or starts", async () => {
      const text = JSON.stringify(await machine.agent.call("/v1/job/new/allocations"));
      return /Waiting|"Started"/.test(text) ? text : undefined;
    });
    expect(events).toContain(`port 9090 is still mapped to allocation ${old.ID.slice(0, 8)}`);
    await machine.shell("touch /run/leave");
    expect(await machine.page("10.1.0.1:9090", "neighbour")).toBe("new");
  });
});
