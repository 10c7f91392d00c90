import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { AllocDeploymentStatus, Service, ServiceCheck } from "#core/model";
import { empty } from "#core/schema";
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

test.each([true, false])("services keep their readiness under the next agent (healthy: %s)", async (healthy) => {
  let isAnswering = true;
  const server = createServer(
    ({ url }, answer) => void (isAnswering && answer.writeHead(url === "/up" ? 200 : 500).end()),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const portLabel = String((server.address() as AddressInfo).port);
  const services = ["up", "down"].map((name) => {
    const checks = [empty(ServiceCheck, { type: "http", path: `/${name}`, intervalNs: 60e9, timeoutNs: 60e9 })];
    return empty(Service, { name, provider: "nomad", portLabel, checks });
  });
  const parts = { config: clientConfig(), link: new RememberingServers() };
  const notReady = () =>
    parts.link.history.findLast((each) => each.services?.length)?.services?.map((each) => each.notReady);
  let client = await startClient(parts);
  onTestFinished(async () => {
    await client.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 5000, removeFiles: true });
    server.close().closeAllConnections();
    rmSync(dirname(parts.config.stateDirectory), { recursive: true });
  });
  const job = jobOf("web", "service", [shellTask("main", "exec sleep 900")], { services });
  parts.link.place(allocationOf(ID, job, { deploymentStatus: empty(AllocDeploymentStatus, { healthy }) }));
  await eventually("one service is ready", () => notReady()?.includes(false));
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  isAnswering = false;
  parts.link.history.length = 0;
  client = await startClient(parts);
  expect(await eventually("the services", notReady)).toEqual([false, true]);
});
