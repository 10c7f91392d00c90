import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { rawExec } from "#client/driver/raw-exec";
import { DriverHarness } from "#test/isolation";

const harness = new DriverHarness();
const newDriver = () => harness.driver(rawExec, { enabled: true });
afterAll(() => harness.close());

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
    const restarted = newDriver();
    orThrow(await restarted.recover(task.runId, { exited: () => {}, noticed: () => {} }));
    const session = await restarted.exec?.(
      task.runId,
      { command: ["sh", "-c", show], terminal: undefined },
      new AbortController().signal,
    );
    expect(session && (await text(orThrow(session).stdout))).toBe(task.output());
  });

  test("cannot use work_dir to get into a folder that only root can reach", async () => {
    const inner = join(harness.folder, "private", "inner");
    mkdirSync(join(harness.folder, "private"), { mode: 0o700 });
    mkdirSync(inner, { mode: 0o755 });
    const ended = await harness.run("true", { user: "nobody", config: { work_dir: inner } }, newDriver());
    expect(ended).toMatchObject({ code: 126, output: expect.stringContaining(inner) as string });
  });
});
