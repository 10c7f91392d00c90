import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync } from "node:fs";
import { text } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import { identify, type ProcessSession, startSession } from "#client/process";
import { checkout } from "#test/support";

const SIZE = { rows: 30, columns: 100 };
const PATIENT = { timeout: 20_000 };

async function start(script: string, terminal?: typeof SIZE, signal?: AbortSignal): Promise<ProcessSession> {
  const request = { command: ["/bin/sh", "-c", script], cwd: "/", env: { PATH: "/usr/bin:/bin" }, terminal };
  const started = await startSession(request, signal ?? new AbortController().signal);
  if (!started.ok) throw new Error(started.failure.message);
  return started.value;
}

function openTerminals(): string[] {
  const targets = readdirSync("/proc/self/fd").map((name) => {
    try {
      return readlinkSync(`/proc/self/fd/${name}`);
    } catch {
      return "";
    }
  });
  return targets.filter((target) => target.startsWith("/dev/pt"));
}

describe("a command on pipes", () => {
  it("keeps both outputs for a reader that starts after it has exited", async () => {
    const session = await start("cat; echo complaint >&2; exit 3");
    session.stdin.end("input");
    expect(await session.exited).toBe(3);
    expect([await text(session.stdout), await text(session.stderr)]).toEqual(["input", "complaint\n"]);
  });

  it("fails if the program does not exist", async () => {
    const request = { command: ["/no/such"], cwd: "/", env: {}, terminal: undefined };
    expect(await startSession(request, new AbortController().signal)).toMatchObject({ ok: false });
  });

  it.runIf(process.platform === "linux")("does not get the file descriptors that the agent has inherited", () => {
    const agent = `const { startSession } = await import("#client/process");
      const request = { command: ["/bin/readlink", "/proc/self/fd/200"], cwd: "/", env: {} };
      (await startSession(request, new AbortController().signal)).value.stdout.pipe(process.stdout);`;
    const args = ["-c", '"$0" --input-type=module -e "$1" 200</etc/passwd', process.execPath, agent];
    expect(execFileSync("bash", args, { cwd: checkout, encoding: "utf8" })).toBe("/dev/null\n");
  });

  it("has its background processes killed when it exits", async () => {
    const pid = Number(await text((await start("sleep 600 & echo $!")).stdout));
    await expect.poll(() => identify(pid), PATIENT).toBeUndefined();
  });
});

describe.runIf(process.platform === "linux")("a command on a terminal", () => {
  it("sees when the terminal is resized, and is interrupted by Ctrl-C", async () => {
    const session = await start("stty size; read _; stty size; exec cat", SIZE);
    let screen = "";
    session.stdout.on("data", (bytes: Buffer) => (screen += bytes.toString()));
    await expect.poll(() => screen, PATIENT).toContain("30 100");
    session.resize(40, 120);
    session.stdin.write("\n");
    await expect.poll(() => screen, PATIENT).toContain("40 120");
    session.stdin.write("\x03");
    expect(await session.exited).toBe(130);
  });

  it("loses none of its output, and leaves no descriptor open", async () => {
    const before = openTerminals();
    const session = await start("head -c 1000000 /dev/zero", SIZE);
    expect((await text(session.stdout)).length).toBe(1_000_000);
    await session.exited;
    expect(openTerminals()).toEqual(before);
  });

  it("is killed with all its jobs, even if it ignores its input and the hangup", async () => {
    const caller = new AbortController();
    const session = await start("stty raw -echo; trap '' HUP; set -m; sleep 600 & echo $!; wait", SIZE, caller.signal);
    const pid = Number(String(await once(session.stdout, "data")));
    expect(identify(pid)).toBeDefined();
    expect(session.stdin.write(Buffer.alloc(1_000_000, "x"))).toBe(false);
    caller.abort();
    expect(await session.exited).toBe(137);
    await expect.poll(() => identify(pid), PATIENT).toBeUndefined();
  });
});
