/** The tests in this file share one region, and each continues where the previous one has ended. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { buildGoProgram, type Instance, killStrays, ThreeNodes, until } from "#test/support";
import { canRun, PASSWORD, pluginJob, Provider, userJob } from "./provider.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-csi-"));
const [region, provider] = [new ThreeNodes(folder), new Provider(folder)];
/** The script adds a line to the volume and prints all lines. Its last word lets a test find its process. */
const SCRIPT = `echo $NOMAD_JOB_ID >> /data/log; sync /data/log; echo seen $(cat /data/log); while :; do sleep 1; done; : ${folder}/user`;

afterAll(async () => {
  await region.stop();
  await provider.remove();
});

async function cli(...args: string[]): Promise<string> {
  return (await region.drover(...args)).out;
}

function healthyPlugins(count: number): Promise<unknown> {
  return until(`${count} plugins are healthy`, async () => {
    const [plugin] =
      await region.server.call<{ NodesHealthy: number; ControllersHealthy: number }[]>("/v1/plugins?type=csi");
    return plugin?.NodesHealthy === count && plugin.ControllersHealthy === count;
  });
}

/** Waits until the job runs and has read these lines from its volume. */
function sees(job: string, lines: string): Promise<Instance> {
  return until(`${job} sees ${lines}`, async () => {
    const running = (await region.instances(job)).find(({ ClientStatus }) => ClientStatus === "running");
    const log =
      running && (await fetch(`${region.server.address}/v1/client/fs/cat/${running.ID}?path=alloc/logs/main.stdout.0`));
    return log !== undefined && (await log.text()).includes(`seen ${lines}\n`) && running;
  });
}

function stop(job: string): Promise<unknown> {
  return region.server.call(`/v1/job/${job}`, undefined, "DELETE");
}

function unclaimed(id: string): Promise<unknown> {
  return until(
    `${id} has no claims`,
    async () => (await region.server.call<{ Claims?: unknown }>(`/v1/volume/csi/${id}`)).Claims === undefined,
  );
}

describe.skipIf(!canRun)("a plugin on three nodes", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    const [command] = await Promise.all([buildGoProgram("test/plugins/csi"), region.start(10)]);
    await region.server.call("/v1/jobs", pluginJob("monolith", { Config: { command, args: provider.args } }));
    await healthyPlugins(3);
  }, 400_000);

  test("a job waits for its volume, which is then attached, staged and published", async () => {
    await region.server.call("/v1/jobs", userJob("first", "db", SCRIPT));
    expect(await cli("job", "why", "first")).toContain("missing CSI Volume db");
    const refusal = await cli("volume", "create", provider.volumeFile("db", "", "guessed-1234"));
    expect(refusal).toContain("UNAUTHENTICATED: wrong password <redacted>");
    expect(await cli("volume", "create", provider.volumeFile("db"))).toBe(
      "Created external volume vol-db with ID db\n",
    );
    const { NodeName: node } = await sees("first", "first");
    expect(provider.lines("calls").slice(-3)).toEqual([
      expect.stringContaining("ControllerPublishVolume"),
      `NodeStageVolume ${node}`,
      `NodePublishVolume ${node}`,
    ]);
    expect(await cli("plugin", "status", "loop")).toMatch(/Provider += loop.drover.test[^]*Nodes Expected += 3/);
    const shown = (await cli("volume", "status", "db")) + (await cli("volume", "status", "-json", "db"));
    expect(shown).toMatch(/rack=r1[^]* first +\w+ +write/);
    expect(shown + region.server.output).not.toContain(PASSWORD);
    expect(spawnSync("grep", ["-rlD", "skip", PASSWORD, join(folder, "server")], { encoding: "utf8" })).toMatchObject({
      status: 1,
      stdout: "",
    });
    // The later tests need the secret, so they also show that it survives the removal of its first key.
    const keys = () => region.server.call<{ KeyID: string; State: string }[]>("/v1/operator/keyring/keys");
    await region.server.call("/v1/operator/keyring/rotate?full=true", {});
    const first = await until("the first key is unused", async () =>
      (await keys()).find(({ State }) => State === "inactive"),
    );
    await region.server.call(`/v1/operator/keyring/key/${first.KeyID}?force=true`, undefined, "DELETE");
  });

  test("a larger capacity expands the volume while it is in use", async () => {
    expect(await cli("volume", "create", provider.volumeFile("db", 'capacity_min = "16MiB"'))).toBe(
      "Updated external volume vol-db with ID db\n",
    );
    const sizeOf = (device: string): number =>
      Number(execFileSync("blockdev", ["--getsize64", device], { encoding: "utf8" }));
    await until("the device has grown", () => provider.devices.map(sizeOf)[0] === 16 * 2 ** 20);
  });

  test("a second writer is told who has the volume, and gets it after an agent and the plugins were killed", async () => {
    const { NodeName: node, ID } = await sees("first", "first");
    await region.server.call("/v1/jobs", userJob("second", "db", SCRIPT));
    expect(await cli("job", "why", "second")).toMatch(
      new RegExp(`by first/${ID.slice(0, 8)}[^]*drover job stop first`),
    );
    expect(await cli("volume", "delete", "db")).toContain("volume in use: db");
    expect(await cli("volume", "detach", "db", "zz")).toContain('no node has the prefix "zz"');
    const stranger = "00000000-0000-4000-8000-000000000000";
    expect(await cli("volume", "detach", "db", stranger)).toContain("nothing was detached");
    await region.kill(node);
    killStrays(`-root\0${provider.root}`);
    await region.startAgent(node);
    const before = provider.lines("calls").length;
    await stop("first");
    await sees("second", "first second");
    const calls = new Set(
      provider
        .lines("calls")
        .slice(before)
        .map((line) => line.split(" ")[0]),
    );
    expect([...calls].slice(0, 4)).toEqual([
      "NodeUnpublishVolume",
      "NodeUnstageVolume",
      "ControllerUnpublishVolume",
      "ControllerPublishVolume",
    ]);
  });

  test("the volume of a lost node moves only after a controller has confirmed that it is detached", async () => {
    const { NodeName: node } = await sees("second", "first second");
    await region.kill(node);
    killStrays(`${folder}/user`);
    provider.mark(`dead-${node}`);
    provider.mark("hold-ControllerUnpublishVolume");
    const hasProblem = async (): Promise<boolean> =>
      JSON.stringify(await region.server.call("/v1/volume/csi/db")).includes("the answer was lost");
    await until("the claim has a problem", hasProblem);
    await until("the replacement says why it waits", async () =>
      /Waiting for CSI volume[^]*which is releasing it/.test(await cli("job", "why", "second")),
    );
    expect(provider.devices).toEqual([]);
    provider.mark("hold-ControllerUnpublishVolume", false);
    expect((await sees("second", "first second second")).NodeName).not.toBe(node);
    await region.startAgent(node);
    await healthyPlugins(3);
    await stop("second");
    await unclaimed("db");
  });

  test("a snapshot becomes a new volume, although the server is killed while it creates that volume", async () => {
    const secret = ["-secret", `password=${PASSWORD}`];
    expect(await cli("volume", "snapshot", "create", "db", "monday")).toMatch(/snap-monday +vol-db +16 MiB/);
    expect(await cli("volume", "snapshot", "list", ...secret)).toContain("snap-monday");
    provider.mark("hold-CreateVolume");
    expect(await cli("volume", "create", provider.volumeFile("copy", 'snapshot_id = "snap-monday"'))).toContain(
      "has not confirmed the creation",
    );
    await region.kill("server");
    provider.mark("hold-CreateVolume", false);
    await region.startAgent("server");
    await region.server.call("/v1/jobs", userJob("third", "copy", SCRIPT));
    await sees("third", "first second second third");
    await stop("third");
    await unclaimed("copy");
    await until("the snapshot is deleted", async () =>
      (await cli("volume", "snapshot", "delete", ...secret, "loop", "snap-monday")).includes("Successfully"),
    );
  });

  test("volumes are registered and deleted, the plugin disappears with its job, and nothing is left", async () => {
    expect(await cli("volume", "register", provider.volumeFile("again", 'external_id = "vol-db"'))).toContain(
      "already registered as another volume",
    );
    await cli("volume", "deregister", "db");
    expect(await cli("volume", "register", "again.hcl")).toBe('Volume "again" registered\n');
    expect(await cli("volume", "delete", "-type", "csi", "cop")).toContain("give its whole id");
    for (const id of ["again", "copy"]) expect(await cli("volume", "delete", id)).toContain("Successfully deleted");
    expect(await region.server.call("/v1/volumes/external?plugin_id=loop")).toEqual({ Volumes: [], NextToken: "" });
    await stop("plugin-monolith");
    await until(
      "the plugin is gone",
      async () => (await region.server.call<unknown[]>("/v1/plugins?type=csi")).length === 0,
    );
    expect([provider.lines("violations"), provider.devices, provider.mounts]).toEqual([[], [], []]);
  });
});
