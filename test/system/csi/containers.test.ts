import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  AgentProcess,
  type AllocRow,
  buildGoProgram,
  BUSYBOX_IMAGE,
  ContainerDaemon,
  drover,
  eventLines,
  scriptJob,
  until,
} from "#test/support";
import { canRun, pluginJob, Provider, userJob } from "./provider.ts";

test.skipIf(!canRun || !ContainerDaemon.isAvailable("docker"))(
  "a node plugin in a container mounts a volume for another container",
  { timeout: 400_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "drover-csi-"));
    const provider = new Provider(folder);
    onTestFinished(() => provider.remove());
    // Mounts propagate out of a container only below a shared mount, which the root of a test machine may not be.
    execFileSync("mount", ["--bind", "--make-shared", folder, folder]);
    // The unmount is lazy, because files in the folder may still be open.
    onTestFinished(() => void execFileSync("umount", ["--lazy", folder]));
    // This runs before the unmount, after which the devices could no longer be recognised by their files.
    onTestFinished(() => provider.detachDevices());
    const [command, daemon] = await Promise.all([buildGoProgram("test/plugins/csi"), ContainerDaemon.start("docker")]);
    onTestFinished(() => daemon.stop());
    writeFileSync(
      join(folder, "agent.hcl"),
      daemon.pluginBlock('allow_privileged = true\nallow_caps = ["all"]\nvolumes { enabled = true }'),
    );
    const agent = await AgentProcess.start(["-dev", "-config", "agent.hcl", "-data-dir", join(folder, "data")], folder);
    onTestFinished(async () => void (await agent.stop()));
    const eventsOf = async (job: string): Promise<string> =>
      (await agent.call<AllocRow[]>(`/v1/job/${job}/allocations`)).flatMap((row) => eventLines(row)).join("\n");
    const [image, args, volumes] = [
      BUSYBOX_IMAGE,
      provider.args,
      [`${command}:/plugin`, `${provider.root}:${provider.root}`],
    ];
    // These rights replace `privileged`, which fails on test machines that lack some capabilities themselves.
    const devices = readdirSync("/dev")
      .filter((name) => /^loop\d+$/.test(name))
      .map((name) => ({ host_path: `/dev/${name}` }));
    const rights = { devices, cap_add: ["sys_admin"], security_opt: ["apparmor=unconfined"] };
    await agent.call("/v1/jobs", pluginJob("controller", { Config: { command, args } }));
    await agent.call(
      "/v1/jobs",
      pluginJob("node", { Driver: "docker", Config: { image, command: "/plugin", args, volumes, ...rights } }),
    );
    await agent.call(
      "/v1/jobs",
      scriptJob("deaf", "sleep 600", { task: { CSIPluginConfig: { ID: "deaf", Type: "node", HealthTimeout: 1e8 } } }),
    );
    await until("the plugin is healthy", async () => {
      const events = await eventsOf("plugin-node");
      if (/Failure|Terminated/.test(events)) throw new Error(events);
      const plugins = JSON.stringify(await agent.call("/v1/plugins?type=csi&prefix=loop"));
      return /"ControllersHealthy":1.*"NodesHealthy":1/.test(plugins);
    });
    await drover(["volume", "create", provider.volumeFile("db")], folder, agent.address);
    const Config = {
      image,
      command: "/bin/sh",
      args: ["-c", "test -d /data/lost+found && touch /alloc/data/seen; sleep 600"],
    };
    await agent.call("/v1/jobs", userJob("user", "db", "", { Driver: "docker", Config }));
    await until("the container sees the volume", async () => {
      const [row] = await agent.call<AllocRow[]>("/v1/job/user/allocations");
      return (
        row?.ClientStatus === "running" &&
        JSON.stringify(await agent.call(`/v1/client/fs/ls/${row.ID}?path=alloc/data`)).includes("seen")
      );
    });
    await until("the plugin without a socket has failed", async () =>
      (await eventsOf("deaf")).includes("did not become healthy within its health_timeout"),
    );
    // An agent with -dev ends all tasks when it stops. The plugin has to outlive the task that uses its volume.
    await agent.stop();
    expect([provider.lines("violations"), provider.mounts]).toEqual([[], []]);
  },
);
