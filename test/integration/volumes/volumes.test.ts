import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  AgentProcess,
  type AllocRow,
  drover,
  eventLines,
  killStrays,
  scriptJob,
  SplitRegion,
  until,
} from "#test/support";

interface VolumeRow {
  readonly ID: string;
  readonly Name: string;
  readonly State: string;
  readonly HostPath: string;
  readonly NodeID: string;
  readonly CapacityBytes: number;
}

const SINGLE = "single-node-single-writer";
const folder = mkdtempSync(join(tmpdir(), "drover-volumes-"));
const at = (name: string): string => join(folder, name);
/** The plugin records its calls. It waits while the file NAME.hold exists, and fails while NAME.fail exists. */
const PLUGIN = `#!/bin/sh
[ "$1" = fingerprint ] && exec echo '{"version": "1.2.3"}'
name=${folder}/$DHV_VOLUME_NAME
echo "$DHV_OPERATION $DHV_NAMESPACE $DHV_PARAMETERS" >> "$name.calls"
while [ -e "$name.hold" ]; do sleep 0.05; done
[ -e "$name.fail" ] && { echo '{"error": "the array is offline"}'; exit 3; }
[ "$1" = delete ] && exec rm -rf "$DHV_CREATED_PATH"
mkdir -p "$DHV_VOLUMES_DIR/$DHV_VOLUME_ID"
printf '{"path": "%s", "bytes": %s}' "$DHV_VOLUMES_DIR/$DHV_VOLUME_ID" "$DHV_CAPACITY_MIN_BYTES"
`;

let region: SplitRegion;
let client: AgentProcess;

beforeAll(async () => {
  mkdirSync(at("client/host_volume_plugins"), { recursive: true });
  writeFileSync(at("client/host_volume_plugins/array"), PLUGIN, { mode: 0o755 });
  region = await SplitRegion.start(folder, 'heartbeat_grace = "60s"');
  client = region.client;
});

afterAll(async () => {
  await client.kill();
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const cli = async (...args: string[]): Promise<string> => (await drover(args, folder, region.server.address)).out;
const calls = (name: string): string =>
  existsSync(at(`${name}.calls`)) ? readFileSync(at(`${name}.calls`), "utf8") : "";
const remove = ({ ID }: VolumeRow, query = "") =>
  region.server.call(`/v1/volume/host/${ID}${query}`, undefined, "DELETE");
const stop = (id: string) => region.server.call(`/v1/job/${id}?purge=true`, undefined, "DELETE");

async function create(Name: string, more: object = {}, verb = "create"): Promise<VolumeRow> {
  return (await region.server.call<{ Volume: VolumeRow }>(`/v1/volume/host/${verb}`, { Volume: { Name, ...more } }))
    .Volume;
}

async function named(name: string): Promise<VolumeRow | undefined> {
  return (await region.server.call<VolumeRow[]>("/v1/volumes?type=host&namespace=*")).find(({ Name }) => Name === name);
}

function reaches(name: string, state: string | undefined): Promise<boolean> {
  return until(`volume ${name} is ${state ?? "gone"}`, async () => (await named(name))?.State === state);
}

/** Runs a task that exits only when the file ID.end exists, even if it is told to stop. */
async function runWith(id: string, volume: object, more: { type?: string; task?: object } = {}): Promise<void> {
  const script = `trap '' INT TERM; touch ${at(id)}.began; while [ ! -e ${at(id)}.end ]; do sleep 0.1; done`;
  const group = { Volumes: { data: { Name: "data", Type: "host", ...volume } } };
  await region.server.call("/v1/jobs", scriptJob(id, script, { group, task: { KillTimeout: 30e9 }, ...more }));
}

const begins = (id: string) => until(`${id} begins`, () => existsSync(at(`${id}.began`)));

function evaluated(id: string, status: string): Promise<boolean> {
  return until(`an evaluation of ${id} is ${status}`, async () =>
    (await region.server.call<{ Status: string }[]>(`/v1/job/${id}/evaluations`)).some(
      ({ Status }) => Status === status,
    ),
  );
}

function reports(id: string, text: string): Promise<boolean> {
  return until(`${id} reports "${text}"`, async () =>
    (await region.server.call<AllocRow[]>(`/v1/job/${id}/allocations`)).some((alloc) =>
      eventLines(alloc).join().includes(text),
    ),
  );
}

async function restartClient(): Promise<void> {
  await client.kill();
  client = await AgentProcess.start(["-config", "client.hcl", "-data-dir", at("client")], folder);
}

describe.concurrent("dynamic host volumes", () => {
  test("the example file can be created, shown and deleted by its name", async () => {
    await cli("volume", "init");
    expect(await cli("volume", "create", "volume.hcl")).toContain('Volume "data" ready');
    const path = /Host Path = (.*)/.exec(await cli("volume", "status", "data"))?.[1] ?? "";
    expect(statSync(path).mode & 0o777).toBe(0o777);
    writeFileSync(join(path, "file"), "");
    expect(await cli("volume", "delete", "data")).toContain("Successfully deleted");
    expect(existsSync(path)).toBe(false);
  });

  test("a plugin gets the parameters and grows a volume, and its errors reach the user", async () => {
    const specification = { PluginID: "array", Parameters: { tier: "fast" }, RequestedCapacityMinBytes: 100 };
    writeFileSync(at("grown.fail"), "");
    await expect(create("grown", specification)).rejects.toThrow(
      "plugin array exited with code 3: the array is offline",
    );
    rmSync(at("grown.fail"));
    const volume = await create("grown", specification);
    expect(calls("grown")).toContain('create default {"tier":"fast"}');
    expect(await create("grown", { ID: volume.ID, RequestedCapacityMinBytes: 200 })).toMatchObject({
      CapacityBytes: 200,
      HostPath: volume.HostPath,
    });
    await expect(create("grown", { ID: volume.ID, RequestedCapacityMaxBytes: 50 })).rejects.toThrow("must not be less");
    writeFileSync(at("grown.fail"), "");
    await expect(remove(volume)).rejects.toThrow("the array is offline");
    await reaches("grown", "ready");
    await remove(volume, "?force=true");
    expect(await named("grown")).toBeUndefined();
  });

  test("a request can neither run other programs nor delete other folders", async () => {
    const [NodeID, HostPath] = [(await region.node())?.ID, at("precious")];
    await expect(create("absent", { NodeID, HostPath }, "register")).rejects.toThrow("does not exist on the node");
    mkdirSync(HostPath);
    await expect(create("evil", { NodeID, PluginID: "../host_volume_plugins/array" })).rejects.toThrow(
      "could not place",
    );
    await remove(await create("evil", { HostPath }));
    const registered = await create("evil", { NodeID, HostPath, PluginID: "mkdir" }, "register");
    await expect(create("evil", { ID: registered.ID })).rejects.toThrow("was registered");
    await remove(registered);
    expect(existsSync(HostPath)).toBe(true);
  });

  test("a volume belongs to its namespace", async () => {
    const namespace = `${region.server.address}/v1/namespace/other`;
    await fetch(namespace, { method: "PUT", body: '{"Name": "other"}' });
    const volume = await create("private", { Namespace: "other" });
    await reaches("private", "ready");
    await runWith("stranger", { Source: "private" });
    await evaluated("stranger", "blocked");
    await expect(remove(volume)).rejects.toThrow("no such volume");
    expect(await (await fetch(namespace, { method: "DELETE" })).text()).toContain("has volumes");
  });

  test("waiting jobs start when their volume appears, and purging a job removes its claims", async () => {
    await runWith("early", { Source: "late", Sticky: true });
    await runWith("other", { Source: "late", Sticky: true });
    await runWith("everywhere", { Source: "late" }, { type: "system" });
    await Promise.all([evaluated("early", "blocked"), evaluated("everywhere", "complete")]);
    const volume = await create("late");
    await Promise.all(["early", "other", "everywhere"].map(begins));
    await expect(remove(volume)).rejects.toThrow("in use by allocations");
    const claim = /^(\w+) +default +early +\w+ +late +work\[0\]/m.exec(await cli("volume", "claim", "list"))?.[1] ?? "";
    expect(await cli("volume", "claim", "delete", claim)).toContain("successfully deleted");
    expect(await region.server.call("/v1/volumes/claims")).toMatchObject([{ JobID: "other" }]);
    await stop("other");
    expect(await region.server.call("/v1/volumes/claims")).toEqual([]);
  });

  test("a driver that cannot mount says so", async () => {
    await create("unmountable");
    await runWith(
      "plain",
      { Source: "unmountable" },
      { task: { VolumeMounts: [{ Volume: "data", Destination: "/data" }] } },
    );
    expect(await reports("plain", "cannot mount volumes with raw_exec")).toBe(true);
  });
});

test("the next single writer starts only after the previous one has exited, even if the agent restarts", async () => {
  await create("ledger", { RequestedCapabilities: [{ AccessMode: SINGLE, AttachmentMode: "file-system" }] });
  await runWith("old", { Source: "ledger", AccessMode: SINGLE });
  await begins("old");
  await runWith("new", { Source: "ledger", AccessMode: SINGLE });
  await evaluated("new", "blocked");
  await stop("old");
  await reports("new", "to stop writing to a single-writer volume");
  await restartClient();
  await runWith("reader", { Source: "ledger", ReadOnly: true });
  await begins("reader");
  expect(existsSync(at("new.began"))).toBe(false);
  writeFileSync(at("old.end"), "");
  await begins("new");
});

test.each([
  ["client", restartClient],
  ["server", () => region.restartServer()],
])("a creation and a deletion finish although the %s is killed in the middle", async (side, restart) => {
  const [kept, coming, going] = [`kept-${side}`, `coming-${side}`, `going-${side}`];
  await create(kept, { PluginID: "array" });
  const doomed = await create(going, { PluginID: "array" });
  for (const name of [coming, going]) writeFileSync(at(`${name}.hold`), "");
  const requests = Promise.allSettled([create(coming, { PluginID: "array" }), remove(doomed)]);
  await until("the plugin works on both", () => calls(coming) !== "" && calls(going).includes("delete"));
  await restart();
  expect((await requests).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  for (const name of [coming, going]) rmSync(at(`${name}.hold`));
  await Promise.all([reaches(coming, "ready"), reaches(going, undefined), reaches(kept, "ready")]);
  expect(existsSync(doomed.HostPath)).toBe(false);
  expect(calls(going).match(/create/g)).toHaveLength(1);
  expect(calls(kept).match(/create/g)).toHaveLength(side === "client" ? 2 : 1);
});
