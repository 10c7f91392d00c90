import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type AgentPorts, AgentProcess, freePorts, killStrays, until, WatchedJob } from "#test/support";
import { Origin } from "./origin.ts";

const CONFIG = `
server { enabled = true }
client {
  enabled = true
  gc_disk_usage_threshold = 100
  artifact {
    allow_loopback = true
    http_max_size = "1MB"
    decompression_size_limit = "2MB"
    s3_timeout = "1s"
  }
}
plugin "raw_exec" {
  config { enabled = true }
}`;
const FILEFRAG = "/usr/sbin/filefrag";
const folder = mkdtempSync(join(tmpdir(), "drover-downloads-"));
const origin = new Origin(join(folder, "origin"));
await origin.listen();
const repository = `git::${origin.url("app.git").replace("//", "//user:word@")}`;
let agent: AgentProcess;
let ports: AgentPorts;

async function start(): Promise<void> {
  writeFileSync(join(folder, "agent.hcl"), CONFIG);
  ports ??= await freePorts();
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
}

beforeAll(start);
afterAll(async () => {
  await agent.stop();
  origin.close();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

function run(id: string, script: string, Artifacts: readonly object[], task: object = {}): Promise<WatchedJob> {
  return WatchedJob.run(agent, join(folder, "data"), id, script, { task: { Artifacts, ...task } });
}

const from = (path: string, more: object = {}): object => ({ GetterSource: origin.url(path), ...more });

describe.concurrent("an artifact", () => {
  test.each(["tar", "tar.gz", "tar.bz2", "tar.xz", "tar.zst", "zip"])(
    "is unpacked from %s, without the setuid bit (CVE-2019-14803)",
    async (ending) => {
      const job = await run(ending, "local/link; local/hard", [from(`app.${ending}//*`)]);
      await job.prints("hello\nhello\n");
      expect(statSync(join(job.folder, "main/local/bin/run")).mode).toBe(0o100755);
    },
  );

  test("can be a single file, which a template may use as its source", async () => {
    const artifacts = [
      from("plain.txt", { GetterOptions: { checksum: `file:${origin.url("SUMS")}` } }),
      from("plain.txt.gz", { GetterMode: "file", RelativeDest: "${NOMAD_ALLOC_DIR}/renamed" }),
      from("name.tpl"),
    ];
    const Templates = [{ SourcePath: "local/name.tpl", DestPath: "local/name" }];
    const job = await run("single", "cat local/plain.txt ../alloc/renamed local/name", artifacts, { Templates });
    await job.prints("plain\nplain\nsingle\n");
  });

  test("does not end up in another task that downloads at the same time (CVE-2022-24686)", async () => {
    const download = async (name: string): Promise<void> => {
      writeFileSync(join(folder, "origin", name), `${name}\n`);
      const job = await run(name, "cat local/same", [from(`same?to=${origin.url(name)}`)]);
      await job.prints(`${name}\n`);
    };
    await Promise.all(["first", "second", "third"].map(download));
  });

  test("with a template that needs Consul makes the task wait", async () => {
    const job = await run("consul", "true", [from("consul.tpl")], {
      Templates: [{ SourcePath: "local/consul.tpl", DestPath: "x" }],
    });
    expect(await job.reports("Missing")).toContain("kv.block(a)");
  });

  test("sends its headers only to its own server", async () => {
    const path = `moved?to=${origin.url("plain.txt?moved", "https")}`;
    const job = await run("headers", "cat local/moved", [
      from(path, { GetterInsecure: true, GetterHeaders: { Token: "${NOMAD_JOB_ID}" } }),
    ]);
    await job.prints("plain");
    expect([path, "plain.txt?moved"].map((each) => origin.asked(each)[0]?.headers["token"])).toEqual([
      "headers",
      undefined,
    ]);
  });

  test.skipIf(process.getuid?.() !== 0)("belongs to the task's user with chown", async () => {
    const job = await run("chown", "true", [from("app.zip", { Chown: true })], { User: "nobody" });
    await job.ends();
    expect(["app", "app/hard"].map((name) => statSync(join(job.folder, "main/local", name)).uid)).toEqual([
      65_534, 65_534,
    ]);
  });

  test("is cloned with git, either whole with its submodules or as a single subdirectory", async () => {
    const job = await run("git", "local/all/lib/app/link; local/run; git -C local/all describe --tags", [
      { GetterSource: `${repository}?ref=v2`, RelativeDest: "local/all" },
      { GetterSource: `${repository}//app/bin`, GetterOptions: { ref: "v1", depth: "1" } },
    ]);
    await job.prints("hello\nhello\nv2\n");
  });

  test("is requested from a git daemon at the address that was checked, and not by its name", async () => {
    const greetings: string[] = [];
    const daemon = createServer((socket) => {
      const args = [
        "-c",
        "safe.directory=*",
        "daemon",
        "--inetd",
        "--export-all",
        `--base-path=${join(folder, "origin")}`,
      ];
      const child = spawn("git", args, { stdio: ["pipe", "pipe", "ignore"] });
      child.stdin.on("error", () => undefined);
      socket.on("error", () => undefined).once("data", (bytes) => greetings.push(String(bytes)));
      socket.pipe(child.stdin);
      child.stdout.pipe(socket);
    });
    await once(daemon.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void daemon.close());
    const { port } = daemon.address() as AddressInfo;
    const source = { GetterSource: `git::git://localhost:${port}/app.git?ref=v2`, RelativeDest: "local/all" };
    await (await run("daemon", "local/all/lib/app/link", [source])).prints("hello\n");
    expect(greetings).toEqual(Array(2).fill(expect.stringContaining(`host=127.0.0.1:${port}`)));
  });

  test.each([
    ["missing", from("none?token=word"), "404 Not Found"],
    ["checksum", from(`plain.txt?checksum=md5:${"0".repeat(32)}`), "checksums do not match"],
    ["certificate", { GetterSource: origin.url("plain.txt", "https") }, "self-signed certificate"],
    ["large", from("large"), "artifact.http_max_size"],
    ["bomb-CVE-2023-0821", from("large.gz"), "artifact.decompression_size_limit"],
    ["slow", { GetterSource: `s3::${origin.url("bucket/stall")}` }, "it took more than 1s"],
    ["redirect-CVE-2022-30324", from("x?to=file:///etc/passwd"), "to file: is not followed"],
    ["escape-CVE-2020-27195", from("plain.txt", { RelativeDest: "${UP}" }), "escapes alloc directory"],
    ["filename", from("plain.txt?filename=../../../x"), "leads out of the artifact"],
    ["option-CVE-2024-3817", { GetterSource: `${repository}?ref=--upload-pack=id` }, "must name a branch"],
    [
      "pathspec-CVE-2026-4660",
      { GetterSource: `${repository}?ref=--pathspec-from-file=/etc/passwd` },
      "must name a branch",
    ],
    ["link-CVE-2025-8959", from("door.tar//door"), "leads out of the artifact"],
    ["address-CVE-2022-41606", { GetterSource: `gcs::${origin.url("storage/v1/none")}` }, "404 Not Found"],
    ["submodule", { GetterSource: `${repository}?ref=evil` }, "must have a plain address"],
  ])("fails its task with the reason and without secrets: %s", async (id, artifact, reason) => {
    const job = await run(id, "true", [artifact], { Env: { UP: "../.." } });
    const event = await job.reports("Failed Artifact Download");
    expect(event).toContain(reason);
    expect(event).not.toContain("word");
    expect([await job.ends(), existsSync(join(job.folder, "main/local/plain.txt"))]).toEqual(["failed", false]);
  });

  test("reports its progress, and ends when the job is stopped", async () => {
    const job = await run("stopped", "true", [from("plain.txt?stall=1")]);
    await job.reports("Received 0.5 MiB");
    await agent.call("/v1/job/stopped", undefined, "DELETE");
    expect(await job.ends()).toBe("complete");
    await until("the connection is closed", () => origin.asked("plain.txt?stall=1")[0]?.socket.destroyed);
  });
});

test.runIf(process.platform === "linux")("the kernel kills a download first if memory runs out", async () => {
  const job = await run("victim", "true", [from("plain.txt?stall=3")]);
  await until("the download begins", () => origin.asked("plain.txt?stall=3")[0]);
  const pid = Number(execFileSync("pgrep", ["-nf", "-P", String(agent.pid), "artifact/main"]));
  expect(readFileSync(`/proc/${pid}/oom_score_adj`, "utf8")).toBe("1000\n");
  process.kill(pid, "SIGKILL");
  expect(await job.reports("Failed Artifact Download")).toContain("the node may have run out of memory");
});

test("a restarted agent repeats an interrupted download, but a restarted task does not download again", async () => {
  const path = "plain.txt?stall=2";
  const job = await run("killed", "cat local/plain.txt; exec sleep 600", [from(path)]);
  const first = await until("the download begins", () => origin.asked(path)[0]);
  await agent.kill();
  await until("the download ends with its agent", () => first.socket.destroyed);
  await start();
  await Promise.all([job.reports("Started"), job.prints("plain\n")]);
  await agent.call(`/v1/client/allocation/${(await job.allocation()).ID}/restart`, {});
  await job.prints("plain\nplain\n");
  expect(origin.asked(path)).toHaveLength(2);
});

/**
 * Whether `filefrag` can show which parts of a file are not on disk yet. That is known to work only on ext4 and XFS.
 */
const showsUnwrittenData = [0xef53, 0x58465342].includes(statfsSync(folder).type) && existsSync(FILEFRAG);

test.skipIf(!showsUnwrittenData)("an artifact has reached the disk when its task starts", async () => {
  const script = `${FILEFRAG} -v local/plain.txt >extents && ! grep delalloc extents`;
  const job = await run("durable", script, [from("plain.txt")]);
  expect(await job.ends()).toBe("complete");
});
