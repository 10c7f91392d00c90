/** This test checks what a client does with its allocations when it learns that another agent is its node. */
import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { answeringFor } from "#client/node";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  noRestarts,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

test("a refused agent stops the tasks that it has started, and does not start those that wait", async () => {
  const [config, servers, logger] = [clientConfig(), new RememberingServers(), new MemoryLogger()];
  const client = await startClient({ config, link: servers, logger });
  onTestFinished(async () => {
    await client.leave({ stopTasks: true, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
    rmSync(dirname(config.stateDirectory), { recursive: true, force: true });
  });
  const place = (number: number, script: string, delayNs = 1e9): string => {
    const restartPolicy = { ...noRestarts, attempts: 1, intervalNs: 3600e9, delayNs };
    const job = jobOf(`job${number}`, "service", [shellTask("main", script)], { restartPolicy });
    const allocation = allocationOf(`00000000-0000-4000-8000-00000000000${number}`, job);
    servers.place(allocation);
    return allocation.id;
  };
  const eventsOf = (id: string) =>
    client.allocations.get(id)?.report.taskStates["main"]?.events?.map(({ type }) => type);
  const started = place(1, "exec sleep 900");
  await eventually("it runs", () => eventsOf(started)?.includes("Started"));
  const waiting = place(2, "exit 1");
  await eventually("it waits for its restart", () => eventsOf(waiting)?.at(-1) === "Restarting");

  answeringFor(() => client, logger).onTaken?.();
  await eventually("the running task has ended", () => client.allocations.get(started)?.isDone);
  // This task waits longer for its restart, so the other one would have been restarted by the time it has ended.
  const witness = place(3, "exit 1", 1.3e9);
  await eventually("the delay has passed", () => client.allocations.get(witness)?.isDone);
  expect(eventsOf(waiting)?.at(-1)).toBe("Restarting");
});
