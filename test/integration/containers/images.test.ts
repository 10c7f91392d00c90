import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { hashSync } from "bcryptjs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { ContainerDaemon, freeTcpPorts, rootComponents, until } from "#test/support";
import { DriverRig } from "./driver-rig.ts";

const REGISTRY = "/usr/bin/docker-registry";
const kinds = ["docker", "podman"] as const;
const isAvailable = rootComponents(REGISTRY) && kinds.every((kind) => ContainerDaemon.isAvailable(kind));
const auth = { username: "anna", password: "se:cret" };
const login = { auth: btoa(`${auth.username}:${auth.password}`) };

let folder: string;
let host: string;
let registry: ChildProcess;
let docker: ContainerDaemon;
let podman: ContainerDaemon;

function file(name: string, content: string | object): string {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content), { mode: 0o700 });
  return join(folder, name);
}

async function start(): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), "drover-registry-"));
  host = `127.0.0.1:${(await freeTcpPorts(1))[0]}`;
  const htpasswd = { realm: "test", path: file("users", `${auth.username}:${hashSync(auth.password, 4)}\n`) };
  const settings = {
    version: 0.1,
    http: { addr: host },
    storage: { filesystem: { rootdirectory: folder } },
    auth: { htpasswd },
  };
  registry = spawn(REGISTRY, ["serve", file("registry.yml", settings)], { stdio: "ignore" });
  file("config.json", { auths: { [host]: login } });
  [docker, podman] = await Promise.all([ContainerDaemon.start("docker"), ContainerDaemon.start("podman")]);
  await until("the registry answers", () => fetch(`http://${host}/v2/`).catch(() => undefined));
}

async function stop(): Promise<void> {
  vi.unstubAllEnvs();
  registry.kill("SIGKILL");
  await Promise.all([docker.stop(), podman.stop()]);
  rmSync(folder, { recursive: true });
}

/** Creates an image that only the registry has. */
async function published(name: string): Promise<string> {
  const image = `${host}/${name}:1`;
  await docker.importImage(image, `ENV NAME=${name}`);
  await docker.command("--config", folder, "push", image);
  await docker.command("rmi", image);
  return image;
}

const has = async (image: string): Promise<boolean> => (await docker.command("images", "--quiet", image)) !== "";
const failure = (message: RegExp, recoverable: boolean) => ({
  failure: { message: expect.stringMatching(message) as string, recoverable },
});

if (isAvailable) {
  beforeAll(start);
  afterAll(stop);
}

describe.skipIf(!isAvailable).concurrent("a registry with a password", () => {
  test.each(kinds)("%s pulls with the credentials of the task", async (kind) => {
    using rig = new DriverRig({ docker, podman }[kind]);
    const image = await published(kind);
    expect(await rig.task("", { image, auth: { ...auth, password: "no" } }).attempt()).toMatchObject(
      failure(/unauthorized|authentication required/, true),
    );
    expect(await rig.task("", { image: `${image}0`, auth }).attempt()).toMatchObject(
      failure(/manifest unknown/, false),
    );
    const task = rig.task("echo $NAME", { image, auth });
    expect([(await task.run()).stdout, task.notices[0]]).toEqual([`${kind}\n`, `Downloading image ${image}`]);
  });

  test("the credentials of the node are used only for their own registry", async () => {
    const config = { image: await published("node"), force_pull: true, auth: { server_address: "localhost:1" } };
    const answer = JSON.stringify({ Username: auth.username, Secret: auth.password });
    file("docker-credential-test", `#!/bin/sh\n[ "$(cat)" = ${host} ] && echo '${answer}'\n`);
    vi.stubEnv("PATH", `${process.env["PATH"]}:${folder}`);
    for (const source of [{ config: join(folder, "config.json") }, { helper: "test" }]) {
      using rig = new DriverRig(docker, { auth: source });
      expect(await rig.task("true", config).run()).toMatchObject({ code: 0 });
    }
    using other = new DriverRig(docker, { auth: { config: file("other.json", { auths: { "localhost:1": login } }) } });
    expect(await other.task("true", config).attempt()).toMatchObject(failure(/no basic auth credentials/, true));
  });

  test("only images that the node has pulled and that nobody uses are removed", async () => {
    using rig = new DriverRig(docker, { gc: { image_delay: "0s" } });
    const [used, foreign, unused] = await Promise.all([published("used"), published("foreign"), published("unused")]);
    await docker.importImage("operators:1");
    await rig.task("true", { image: "operators:1" }).run();
    const lasting = await rig.task("sleep 900", { image: used, auth }).start();
    const short = await rig.task("true", { image: foreign, auth }).start();
    await docker.command("create", foreign);
    await short.ended();
    await rig.task("true", { image: unused, auth }).run();
    await until("the unused image is gone", async () => !(await has(unused)));
    expect(await Promise.all([used, foreign, "operators:1"].map(has))).toEqual([true, true, true]);
    await rig.driver.release(lasting.request.runId);
    await until("the released image is gone", async () => !(await has(used)));
  });
});

describe.skipIf(!isAvailable).concurrent("without a working registry", () => {
  test("a pull that hangs reports progress, and ends on either timeout or a stop", async ({ onTestFinished }) => {
    const silent = createServer((socket) => socket.on("error", () => undefined).resume()).listen(0, "127.0.0.1");
    onTestFinished(() => void silent.close());
    await once(silent, "listening");
    const image = `127.0.0.1:${(silent.address() as AddressInfo).port}/hangs:1`;
    using impatient = new DriverRig(docker, { pull_activity_timeout: "200ms" });
    expect(await impatient.task("", { image }).attempt()).toMatchObject(failure(/nothing arrived for 200ms/, true));
    using rig = new DriverRig(docker);
    const [patient, stopped] = [rig.task("", { image }), new AbortController()];
    const waiting = patient.attempt(stopped.signal);
    expect(await rig.task("", { image, image_pull_timeout: "300ms" }).attempt()).toMatchObject(
      failure(/more than 300ms/, true),
    );
    expect(await until("a report", () => patient.notices[1])).toBe("Image pull progress: 0 of 0 layers, 0.0 MiB");
    stopped.abort();
    expect(await waiting).toMatchObject(failure(/the task was stopped/, true));
  });
});

describe.skipIf(!isAvailable).concurrent("an archive in the task's folder", () => {
  test.each(kinds)("is loaded by %s without replacing the images of other jobs", async (kind) => {
    const daemon = { docker, podman }[kind];
    using rig = new DriverRig(daemon);
    const [other, image, path] = [`localhost/other:${kind}`, `localhost/saved:${kind}`, join(folder, `${kind}.tar`)];
    await Promise.all([other, image].map((name) => docker.importImage(name, `ENV NAME=${name}`)));
    await docker.command("save", "--output", path, other, image);
    await docker.command("rmi", other, image);
    await Promise.all([other, image].map((name) => daemon.importImage(name, "ENV NAME=genuine")));
    const ids = () => daemon.command("inspect", "--format={{.Id}}", other, image);
    const [before, archive] = [await ids(), readFileSync(path)];
    const loading = (name: string, content: Buffer) => {
      const task = rig.task("echo $NAME", { image: name, load: "image.tar" });
      writeFileSync(join(task.request.taskDirectory, "local/image.tar"), content);
      return task;
    };
    expect(await loading("missing:1", archive).attempt()).toMatchObject(failure(/has no image missing:1/, true));
    expect(await loading(image, archive.subarray(0, 500_000)).attempt()).toMatchObject(failure(/failed to load/, true));
    expect((await loading(image, gzipSync(archive)).run()).stdout).toBe(`${image}\n`);
    expect(await ids()).toBe(before);
  });
});
