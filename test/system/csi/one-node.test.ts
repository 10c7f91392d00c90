import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { unmountBelow } from "#client/csi";
import { AgentProcess, type AllocRow, buildGoProgram, drover, freePorts, killStrays, until } from "#test/support";
import { canRun, pluginJob, Provider, userJob } from "./provider.ts";

const BLOCK_CAPABILITY = `capacity_min = "8MiB"
  capability {
    access_mode     = "single-node-writer"
    attachment_mode = "block-device"
  }`;

let folder: string;
let provider: Provider;
let agent: AgentProcess;

/** Returns a script that ignores the request to stop, so that it outlives a plugin that is stopped at the same time. */
function writer(): string {
  return `trap '' INT TERM; echo run >> /data/log; sync /data/log; echo seen $(cat /data/log); while :; do sleep 1; done; : ${folder}`;
}

async function createVolume(more?: string): Promise<void> {
  const Config = { command: await buildGoProgram("test/plugins/csi"), args: provider.args };
  await agent.call("/v1/jobs", pluginJob("monolith", { Config }));
  await until("the plugin is healthy", async () =>
    JSON.stringify(await agent.call("/v1/plugins?type=csi")).includes('"NodesHealthy":1'),
  );
  await drover(["volume", "create", provider.volumeFile("db", more)], folder, agent.address);
}

function prints(job: string, line: string): Promise<unknown> {
  return until(
    `${job} prints ${line}`,
    async () => {
      for (const { ID } of await agent.call<AllocRow[]>(`/v1/job/${job}/allocations`)) {
        const log = await fetch(`${agent.address}/v1/client/fs/cat/${ID}?path=alloc/logs/main.stdout.0`);
        if ((await log.text()).includes(`${line}\n`)) return true;
      }
      return false;
    },
    30_000,
  );
}

async function claims(): Promise<unknown> {
  return (await agent.call<{ Claims?: unknown }>("/v1/volume/csi/db")).Claims;
}

describe.skipIf(!canRun)("a plugin on one node", { timeout: 400_000 }, () => {
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "drover-csi-"));
    provider = new Provider(folder);
  });

  afterEach(async () => {
    await agent.kill();
    killStrays(folder);
    await provider.remove();
  });

  test("an agent with -dev keeps the data of a volume that no plugin can unmount", async () => {
    agent = await AgentProcess.start(["-dev"], folder, undefined, "node", ["env", `TMPDIR=${folder}`]);
    await createVolume();
    await agent.call("/v1/jobs", userJob("user", "db", writer()));
    await prints("user", "seen run");
    await agent.call("/v1/job/plugin-monolith", undefined, "DELETE");
    await until("the plugin has stopped", async () =>
      JSON.stringify(await agent.call("/v1/plugins?type=csi")).includes('"NodesHealthy":0'),
    );
    agent.signal("SIGINT");
    await until("the agent has exited", () => !agent.isAlive);
    const { mounts } = provider;
    await unmountBelow(folder);
    const words = ["-R", "cat /log", join(provider.root, "vol-db")];
    expect(execFileSync("/usr/sbin/debugfs", words, { encoding: "utf8", stdio: "pipe" })).toBe("run\n");
    expect(mounts).toEqual([]);
  });

  test("a block device is published, and a volume is mounted after a reboot and released by a forced drain", async () => {
    const settings =
      'server { enabled = true }\nclient { enabled = true }\nplugin "raw_exec" {\nconfig { enabled = true }\n}';
    writeFileSync(join(folder, "agent.hcl"), settings);
    const [args, ports] = [["-config", "agent.hcl", "-data-dir", join(folder, "data")], await freePorts()];
    agent = await AgentProcess.start(args, folder, ports);
    await createVolume(BLOCK_CAPABILITY);
    const script = `test -b /data && echo device; while :; do sleep 1; done; : ${folder}`;
    await agent.call("/v1/jobs", userJob("block", "db", script, {}, "block-device"));
    await prints("block", "device");
    await agent.call("/v1/job/block", undefined, "DELETE");
    const RestartPolicy = { Attempts: 2, Interval: 60e9, Delay: 1e8, Mode: "fail" };
    await agent.call("/v1/jobs", userJob("user", "db", writer(), { RestartPolicy }));
    await prints("user", "seen run");

    await agent.kill();
    killStrays(folder);
    await unmountBelow(folder);
    provider.forgetMounts();
    writeFileSync(join(folder, "boot-id"), `${randomUUID()}\n`);
    const withBootId = 'mount --bind boot-id /proc/sys/kernel/random/boot_id && exec "$@"';
    agent = await AgentProcess.start(args, folder, ports, "node", ["unshare", "--mount", "sh", "-c", withBootId, "sh"]);
    await prints("user", "seen run run");

    await drover(["node", "drain", "-self", "-enable", "-force", "-yes"], folder, agent.address);
    expect([await claims(), provider.lines("violations"), provider.devices]).toEqual([undefined, [], []]);
  });
});
