import { chmodSync, copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { rawExec } from "#client/driver/raw-exec";
import { DriverHarness } from "#test/isolation";

const harness = new DriverHarness();
const newDriver = () => harness.driver(rawExec, { enabled: true });
afterAll(() => harness.close());

/** Returns the output of a script that an agent runs in a task which it has taken over. */
async function execAfterRestart(runId: string, script: string): Promise<string> {
  const restarted = newDriver();
  orThrow(await restarted.recover(runId, { exited: () => {}, noticed: () => {} }));
  const request = { command: ["sh", "-c", script], terminal: undefined };
  const session = await restarted.exec?.(runId, request, new AbortController().signal);
  return session ? text(orThrow(session).stdout) : "";
}

describe.runIf(process.platform === "linux" && process.getuid?.() === 0)("a raw_exec task of another user", () => {
  test("gets its variables, which the shell that runs as root does not see", async () => {
    const env = { PATH: "/usr/bin:/bin", BASH_ENV: "/a b=c" };
    const show = 'echo "$(id -un) $BASH_ENV $(pwd) $(env | grep -c ^_DROVER)"';
    const request = harness.request(`${show}; exec sleep 60`, { env, user: "nobody", config: { work_dir: "/usr" } });
    const task = await harness.start(request, newDriver());
    await task.printed("\n");
    expect(task.output()).toBe("nobody /a b=c /usr 0\n");
    const shell = /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${task.pid}/status`, "utf8"))?.[1];
    expect(readFileSync(`/proc/${shell}/environ`, "utf8").split("\0")).not.toContain("BASH_ENV=/a b=c");
    // After a restart, the agent reads the variables and the folder back from that shell.
    expect(await execAfterRestart(task.runId, show)).toBe(task.output());
  });

  test("does not get commands as root by running a setuid program", async () => {
    chmodSync(harness.folder, 0o711);
    const program = join(harness.folder, "setuid-setpriv");
    copyFileSync("/usr/bin/setpriv", program);
    chmodSync(program, 0o4755);
    const script = `exec ${program} --reuid=0 sh -c 'id -un; exec sleep 60'`;
    const task = await harness.start(harness.request(script, { user: "nobody" }), newDriver());
    await task.printed("\n");
    expect(task.output()).toBe("root\n");
    expect(await execAfterRestart(task.runId, "id -un")).toBe("nobody\n");
  });

  test("cannot choose the variables of commands by leaving its process group", async () => {
    const script = "cd /usr; COLOUR=red exec setsid sh -c 'echo ready; exec sleep 60'";
    const request = harness.request(script, { env: { PATH: "/usr/bin:/bin", COLOUR: "green" }, user: "nobody" });
    const task = await harness.start(request, newDriver());
    await task.printed("ready");
    expect(await execAfterRestart(task.runId, 'echo "$COLOUR $(pwd)"')).toBe(`green ${request.taskDirectory}\n`);
  });

  test("needs no account if its user is UID:65534", async () => {
    const show = 'echo "$(id -u) $(id -G)"';
    const task = await harness.start(harness.request(`${show}; exec sleep 60`, { user: "54321:65534" }), newDriver());
    await task.printed("\n");
    expect(task.output()).toBe("54321 65534\n");
    expect(await execAfterRestart(task.runId, show)).toBe(task.output());
  });

  test("cannot use work_dir to get into a folder that only root can reach", async () => {
    const inner = join(harness.folder, "private", "inner");
    mkdirSync(join(harness.folder, "private"), { mode: 0o700 });
    mkdirSync(inner, { mode: 0o755 });
    const ended = await harness.run("true", { user: "nobody", config: { work_dir: inner } }, newDriver());
    expect(ended).toMatchObject({ code: 126, output: expect.stringContaining(inner) as string });
  });
});
