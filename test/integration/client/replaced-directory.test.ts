/** These tests check what happens to running tasks if the data directory is replaced while the agent is stopped. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { supervisorPlaces } from "#client/supervisor";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const ID = "00000000-0000-4000-8000-000000000001";

/** Starts a task and stops its agent. Returns a child process of the task, and a way to start the next agent. */
async function leftRunning() {
  const config = clientConfig();
  const servers = new RememberingServers();
  const first = await startClient({ config, link: servers });
  servers.place(allocationOf(ID, jobOf("web", "service", [shellTask("main", "sleep 900 & echo $! >pid; wait")])));
  const path = join(config.allocDirectory, ID, "main/pid");
  const child = await eventually("it runs", () => existsSync(path) && identify(Number(readFileSync(path, "utf8"))));
  await eventually("it is reported", () => servers.updates.get(ID)?.clientStatus === "running");
  const { self } = supervisorPlaces(join(config.stateDirectory, "supervisor"));
  const supervisor = JSON.parse(readFileSync(self, "utf8").split("\n")[1] ?? "") as ProcessIdentity;
  await first.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  const root = dirname(config.stateDirectory);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const startAgain = async (link = servers) => {
    const client = await startClient({ config, link });
    onTestFinished(async () => {
      await client.leave({ stopTasks: true, killTimeoutCapMs: 100, deadlineMs: 5000, removeFiles: true });
    });
  };
  return { state: config.stateDirectory, child, supervisor, startAgain };
}

test("tasks end when an agent starts afresh in place of their deleted directory", async () => {
  const { state, child, supervisor, startAgain } = await leftRunning();
  rmSync(state, { recursive: true });
  await startAgain(new RememberingServers());
  await eventually("the old supervisor has ended", () => !isSame(supervisor));
  expect(isSame(child)).toBe(false);
});

test("tasks keep running if a copy has replaced their directory, because the next agent knows them", async () => {
  const { state, child, supervisor, startAgain } = await leftRunning();
  execFileSync("cp", ["-a", state, `${state}.copy`]);
  rmSync(state, { recursive: true });
  renameSync(`${state}.copy`, state);
  await eventually("the old supervisor has ended", () => !isSame(supervisor));
  await startAgain();
  expect(isSame(child)).toBe(true);
});

test.runIf(process.platform === "linux")(
  "a supervisor is replaced if its socket and identity were deleted",
  async () => {
    const [{ state, child, supervisor, startAgain }, neighbor] = [await leftRunning(), await leftRunning()];
    const { socket, self } = supervisorPlaces(join(state, "supervisor"));
    for (const path of [socket, self]) rmSync(path);
    await startAgain();
    await neighbor.startAgain();
    await eventually("another supervisor runs", () => existsSync(self));
    await eventually("the old supervisor has ended", () => !isSame(supervisor));
    expect([isSame(child), isSame(neighbor.supervisor)]).toEqual([true, true]);
  },
);
