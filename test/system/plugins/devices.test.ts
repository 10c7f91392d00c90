import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { canIsolate } from "#test/isolation";
import { BUSYBOX_IMAGE, ContainerDaemon, hasGo, until } from "#test/support";
import { PluginNode } from "./plugin-node.ts";

const BUILD_MS = 600_000;
const READS_DEVICE = "cat /opt/acme/library; head -c 4 /dev/$ACME_DEVICES | wc -c; ls /dev | grep -c gpu-";

interface Stats {
  readonly DeviceStats: readonly { readonly InstanceStats: Readonly<Record<string, object>> }[];
}

let node: PluginNode;
let docker: ContainerDaemon | undefined;
let shared: string;

beforeAll(async () => {
  if (!hasGo()) return;
  node = new PluginNode();
  shared = join(node.folder, "acme");
  mkdirSync(shared);
  writeFileSync(join(shared, "library"), "mounted\n");
  await node.install("driver", "shell");
  await node.install("device", "acme");
  if (ContainerDaemon.isAvailable("docker")) docker = await ContainerDaemon.start("docker");
  const rawExec = 'plugin "raw_exec" {\nconfig { enabled = true }\n}\n';
  node.configure(`plugin "acme" {\nconfig { folder = "${shared}" }\n}\n${rawExec}${docker?.pluginBlock() ?? ""}`);
  await node.start();
}, BUILD_MS);

afterAll(async () => {
  await node?.close();
  await docker?.stop();
});

function withGpus(Count: number, Driver: string, Config: object): object {
  return { Driver, Config, Resources: { CPU: 20, MemoryMB: 32, Devices: [{ Name: "acme/gpu", Count }] } };
}

function script(text: string): object {
  return { command: "/bin/sh", args: ["-c", text] };
}

function health(wanted: string): Promise<unknown> {
  return until(`the health of the devices is ${wanted}`, async () => {
    const instances = (await node.node()).NodeResources.Devices?.[0]?.Instances ?? [];
    return instances.map(({ Healthy }) => Number(Healthy)).join("") === wanted;
  });
}

describe.skipIf(!hasGo())("the devices of a plugin", () => {
  test("reach the servers with their attributes and their health", async () => {
    expect((await node.node()).NodeResources.Devices).toMatchObject([
      {
        Vendor: "acme",
        Type: "gpu",
        Name: "a1",
        Attributes: { memory: { Int: 16, Unit: "GiB" }, cooled: { Bool: true } },
      },
    ]);
    writeFileSync(join(shared, "gpu-1.broken"), "too hot");
    await health("1011");
    rmSync(join(shared, "gpu-1.broken"));
    await health("1111");
  });

  test("are unhealthy while the plugin does not start", async () => {
    rmSync(join(node.plugins, "acme"));
    process.kill(node.processesOf("acme")[0]!.pid, "SIGKILL");
    await health("0000");
    await node.install("device", "acme");
    await health("1111");
  });

  test.skipIf(!canIsolate())("are files and mounts in a task of exec", async () => {
    const alloc = await node.run("exec", withGpus(1, "exec", script(READS_DEVICE)), "complete");
    expect(await node.read(alloc)).toBe("mounted\n4\n1\n");
  });

  test.skipIf(!ContainerDaemon.isAvailable("docker"))("are files and mounts in a container", async () => {
    const config = { image: BUSYBOX_IMAGE, ...script(READS_DEVICE) };
    expect(await node.read(await node.run("docker", withGpus(1, "docker", config), "complete"))).toBe(
      "mounted\n4\n1\n",
    );
  });

  test("are passed on to a driver plugin", async () => {
    const alloc = await node.run("shell", withGpus(1, "shell", { script: 'echo "$SEEN_DEVICES"' }), "complete");
    const seen = JSON.parse(await node.read(alloc)) as { DeviceEnv: { ACME_DEVICES: string } };
    expect(seen).toMatchObject({
      Devices: [{ host_path: "/dev/zero", task_path: `/dev/${seen.DeviceEnv.ACME_DEVICES}`, cgroup_permissions: "rw" }],
      Mounts: [{ host_path: shared, task_path: "/opt/acme", readonly: true }],
    });
  });

  test("are named in the environment of raw_exec, and are measured, also after the agent was killed", async () => {
    const alloc = await node.run("raw", withGpus(2, "raw_exec", script("printf $ACME_DEVICES; exec sleep 600")));
    const ids = (await node.read(alloc)).split(",").sort();
    expect(ids).toHaveLength(2);
    await node.agent.kill();
    await node.start();
    const measured = await until("the devices are measured", async () => {
      const usage = await node.agent
        .call<{ ResourceUsage: Stats }>(`/v1/client/allocation/${alloc.ID}/stats`)
        .catch(() => undefined);
      return usage?.ResourceUsage.DeviceStats[0]?.InstanceStats;
    });
    expect(Object.keys(measured).sort()).toEqual(ids);
    expect(measured[ids[0]!]).toMatchObject({ Summary: { IntNumeratorVal: 0, IntDenominatorVal: 16, Unit: "GiB" } });
    const ofNode = await node.agent.call<Stats>("/v1/client/stats");
    expect(Object.keys(ofNode.DeviceStats[0]!.InstanceStats)).toHaveLength(4);
    expect((await node.command("node", "status", "-self")).out).toMatch(/acme\/gpu\/a1\[gpu-3\].*0 \/ 16 GiB/);
    expect(node.processesOf("acme")).toHaveLength(1);
  });
});
