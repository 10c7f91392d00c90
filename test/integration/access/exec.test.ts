import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { identify } from "#client/process";
import { AgentProcess, checkout, drover, scriptJob, SplitRegion, until } from "#test/support";
import { allocationsOf, RunningCommand } from "./terminal.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-exec-"));
const SIZE = { rows: 30, columns: 100 };
let region: SplitRegion;
let client: AgentProcess;
let allocId: string;

beforeAll(async () => {
  region = await SplitRegion.start(folder, 'heartbeat_grace = "2m"');
  client = region.client;
  const task = { Env: { COLOUR: "green" }, Actions: [{ Name: "greet", Command: "echo", Args: ["hello"] }] };
  await client.call(
    "/v1/jobs",
    scriptJob("web", "echo first >local/note; echo key >secrets/key; exec sleep 900", { task }),
  );
  [allocId] = await allocationsOf(client, "web");
}, 60_000);

afterAll(async () => {
  await client.stop();
  await region.stop();
  await drover(["agent", "stop-tasks", "-data-dir", join(folder, "client")], folder);
  rmSync(folder, { recursive: true, force: true });
}, 60_000);

const run = (...args: string[]) => drover(args, folder, client.address);
const exec = (script: string, id = allocId) => RunningCommand.start(client, ["alloc", "exec", id, "sh", "-c", script]);
const ended = (pid: number) => until(`process ${pid} has ended`, () => identify(pid) === undefined);

async function pidIn(command: RunningCommand): Promise<number> {
  return Number((await command.sees(/pid (\d+)\s/))[1]);
}

function connect({ address }: AgentProcess, script: string, more = "", origin?: string): WebSocket {
  const command = encodeURIComponent(JSON.stringify(["sh", "-c", script]));
  return new WebSocket(`${address}/v1/client/allocation/${allocId}/exec?task=main&command=${command}${more}`, {
    origin,
  });
}

async function restartClient(settings: string): Promise<void> {
  await client.kill();
  writeFileSync(join(folder, "more.hcl"), `client {\n${settings}\n}\n`);
  client = await AgentProcess.start(
    ["-config", "client.hcl", "-config", "more.hcl", "-data-dir", join(folder, "client")],
    folder,
  );
}

test.runIf(existsSync("/dev/full"))("a command whose output is on a full disk fails and names the reason", () => {
  const command = [process.execPath, join(checkout, "bin/drover"), "exec", `-address=${client.address}`, allocId, "id"];
  const { status, stderr } = spawnSync("sh", ["-c", '"$@" >/dev/full', "sh", ...command]);
  expect([status, String(stderr)]).toEqual([1, expect.stringMatching(/^Cannot write the output: ENOSPC/)]);
});

describe.concurrent("through a client-only agent", { timeout: 90_000 }, () => {
  test("a shell on a terminal is resized with it, gets Ctrl-C, and returns its exit code", async () => {
    const shell = await RunningCommand.start(
      client,
      ["alloc", "exec", allocId, "sh", "-c", "stty size; exec sh"],
      SIZE,
    );
    await shell.sees(/30 100/);
    shell.session.resize(41, 121);
    shell.type("sh -c 'until stty size | grep ^41; do sleep 0.1; done; echo pid $$; exec cat'\r");
    await shell.sees(/41 121/);
    const pid = await pidIn(shell);
    shell.type("again\r");
    await shell.sees(/again\r\nagain\r\n/);
    shell.type("\x03");
    await ended(pid);
    shell.type("exit 7\r");
    expect(await shell.session.exited).toBe(7);
  });

  test("the escape sequence ends the session and its processes", async () => {
    const script = "trap '' HUP; set -m; sleep 900 & echo pid $!; wait";
    const shell = await RunningCommand.start(client, ["alloc", "exec", allocId, "sh", "-c", script], SIZE);
    const pid = await pidIn(shell);
    shell.type("~.");
    expect(await shell.session.exited).toBe(0);
    await ended(pid);
  });

  test("megabytes pass through pipes unchanged", async () => {
    const sent = randomBytes(1_000_000).toString("hex");
    const cat = await exec("cat");
    cat.session.stdin.end(sent);
    await once(cat.session.stdout, "end");
    expect([await cat.session.exited, cat.output.length, cat.output === sent]).toEqual([0, sent.length, true]);
  });

  test.each(["sleep 900", "yes"])("`%s` ends when its caller is killed while all buffers are full", async (program) => {
    const caller = await exec(`echo pid $$; read _; exec ${program}`);
    const pid = await pidIn(caller);
    const { stdin, stdout } = caller.session;
    stdout.pause();
    let sentMb = 0;
    const flood = (): void => void stdin.write(Buffer.alloc(1e6, "\n"), (error) => !error && ++sentMb < 200 && flood());
    flood();
    for (let before = -1; before !== sentMb; await new Promise((resolve) => setTimeout(resolve, 500))) before = sentMb;
    expect(sentMb).toBeLessThan(100);
    process.kill(caller.session.pid, "SIGKILL");
    await ended(pid);
  });

  test("a same-origin page may open a WebSocket with a handshake, and a cross-origin page may not", async () => {
    for (const agent of [client, region.server]) {
      expect(String(await once(connect(agent, "true", "", "http://evil.example"), "error"))).toContain("403");
      const socket = connect(agent, "printf hi; exit 2", "&ws_handshake=true", agent.address);
      const messages: string[] = [];
      socket.on("open", () => socket.send('{"version":1,"auth_token":""}'));
      socket.on("message", (bytes: Buffer) => messages.push(bytes.toString()));
      expect((await once(socket, "close"))[0]).toBe(1000);
      expect(messages).toEqual(['{"stdout":{"data":"aGk="}}', '{"exited":true,"result":{"exit_code":2}}']);
    }
  });

  test.each([
    [1008, "{"],
    [1009, " ".repeat(200_000)],
  ])("a bad message closes the WebSocket with %i", async (code, message) => {
    const socket = connect(region.server, "cat");
    socket.on("open", () => socket.send(message));
    expect((await once(socket, "close"))[0]).toBe(code);
  });

  test("a request that only offers an upgrade to HTTP/2 is answered as usual", async () => {
    for (const { address } of [client, region.server]) {
      const options = { method: "PUT", headers: { Connection: "Upgrade", Upgrade: "h2c" } };
      const call = request(`${address}/v1/validate/job`, options).end(JSON.stringify(scriptJob("any", "true")));
      expect(((await once(call, "response")) as [IncomingMessage])[0].resume().statusCode).toBe(200);
    }
  });

  test.runIf(process.getuid?.() === 0)("the programs that change the user do not see the job's variables", async () => {
    const task = {
      User: "nobody",
      Env: { LD_DEBUG: "libs" },
      Config: { command: "/bin/sleep", args: ["900"], work_dir: "/" },
    };
    await client.call("/v1/jobs", scriptJob("unprivileged", "", { task }));
    const { out } = await run("alloc", "exec", ...(await allocationsOf(client, "unprivileged")), "/usr/bin/id");
    expect(out).toContain("(nobody)");
    expect(out.match(/(?<=transferring control: )\S+/g)).toEqual(["/usr/bin/id"]);
  });

  test("an action runs, and the error for an unknown one lists the others", async () => {
    expect(await run("job", "action", "-job", "web", "-group", "work", "greet")).toEqual({ code: 0, out: "hello\n" });
    expect((await run("job", "action", "-job", "web", "-alloc", allocId, "wave")).out).toContain(
      "its actions are: greet",
    );
  });

  test("a file can be followed, and secrets cannot be read", async () => {
    const reader = await RunningCommand.start(client, ["alloc", "fs", "-f", allocId, "main/local/note"]);
    await reader.sees(/^first\n$/);
    await run("alloc", "exec", allocId, "sh", "-c", "echo $0 >>local/note", "-h");
    await reader.sees(/^first\n-h\n$/);
    process.kill(reader.session.pid, "SIGINT");
    expect(await run("alloc", "fs", allocId, "main/secrets/key")).toMatchObject({
      code: 1,
      out: expect.stringContaining("prohibited"),
    });
  });

  test("the agent's own node reports its metadata and its resource usage", async () => {
    await client.call("/v1/client/metadata", { Meta: { rack: "r1" } });
    expect((await run("node", "meta", "read")).out).toContain("Dynamic Meta\nrack = r1");
    expect((await run("node", "status", "-self", "-stats")).out).toMatch(
      /Host Resource Utilization.*cpu0.*Disk Stats/s,
    );
    expect((await run("alloc", "status", "-stats", allocId)).out).toMatch(/ [KM]iB\/16 MiB.*Memory Stats/s);
  });

  test.each(["service", "batch", "system"])(
    "stopping an allocation of a %s job kills its exec sessions, and the allocation is replaced",
    async (type) => {
      await client.call("/v1/jobs", scriptJob(type, "exec sleep 900", { type }));
      const [first] = await allocationsOf(client, type);
      const command = await exec("echo pid $$; exec sleep 900", first);
      await pidIn(command);
      await client.call(`/v1/allocation/${first}/stop`, {});
      expect(await command.session.exited).toBe(137);
      expect(await allocationsOf(client, type, "complete")).toEqual([first]);
      await allocationsOf(client, type);
      expect((await fetch(`${client.address}/v1/client/allocation/${first}/gc`)).status).toBe(200);
      expect((await fetch(`${client.address}/v1/client/fs/ls/${first}`)).status).toBe(404);
    },
  );
});

describe("when the client is reconfigured or restarted", { timeout: 90_000 }, () => {
  test("it moves to the servers that it is given", async () => {
    const [server = ""] = await client.call<string[]>("/v1/agent/servers");
    expect((await run("node", "config", "-update-servers", "127.0.0.1:1")).code).toBe(0);
    await until("the client has left its server", async () => !(await fetch(`${client.address}/v1/nodes`)).ok);
    await fetch(`${client.address}/v1/agent/servers?address=${server}`, { method: "PUT" });
    await until("the client is back", async () => (await fetch(`${client.address}/v1/client/metadata`)).ok);
  });

  test("a command dies with the agent, and the next agent finds the environment of the task", async () => {
    const command = await exec("echo pid $$; exec sleep 900");
    const pid = await pidIn(command);
    await restartClient("");
    await ended(pid);
    expect(await command.session.exited).toBe(1);
    await (await exec("echo $COLOUR; head -1 local/note")).sees(/^green\nfirst\n$/);
  });

  test("disable_remote_exec refuses commands", async () => {
    await restartClient("disable_remote_exec = true");
    expect(await run("alloc", "exec", allocId, "true")).toMatchObject({
      code: 1,
      out: expect.stringContaining("disable_remote_exec"),
    });
  });
});
