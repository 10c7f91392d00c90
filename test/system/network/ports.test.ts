import { afterAll, beforeAll, describe, expect, test } from "vitest";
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
});
