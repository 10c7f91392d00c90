import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { withDataFolder } from "../data-folder.ts";
import { report } from "../ratio.ts";
import { MeasuredServer } from "./measured-server.ts";

const CLIENTS = 10_000;
/** Some clients are always between two connections, because the server has just cut them off. */
const SPARE_CLIENTS = 2000;
/** With their metadata, these jobs make a list of 8 MB, which does not fit into the buffers of a connection. */
const LARGE_JOBS = 160;
const META_LENGTH = 50_000;
const WARM_UP_PAIRS = 3;
const PAIRS = 15;
const REQUESTS_PER_ROUND = 900;

/** Compares the latency of a normal client on two servers, one of which also has clients that send or read slowly. */
export function slowClients(): Promise<boolean> {
  return withDataFolder(async (folder) => {
    await using besieged = await MeasuredServer.start(folder);
    await using quiet = await MeasuredServer.start(folder);
    await Promise.all([besieged, quiet].map(registerJobs));
    for (let pair = 0; pair < WARM_UP_PAIRS; pair++) for (const server of [besieged, quiet]) await latencyMs(server);
    const script = fileURLToPath(new URL("./slow-clients-main.js", import.meta.url));
    const clients = fork(script, [besieged.ports.http, CLIENTS + SPARE_CLIENTS].map(String));
    try {
      await once(clients, "message");
      const pairs: (readonly [besiegedMs: number, quietMs: number])[] = [];
      for (let pair = 0; pair < PAIRS; pair++) pairs.push([await latencyMs(besieged), await latencyMs(quiet)]);
      clients.send("count");
      const [connected] = (await once(clients, "message")) as [number];
      report({
        name: "ms of a normal client at p99, without slow clients",
        values: pairs.map(([, quietMs]) => quietMs),
      });
      return [
        report({ name: "slow clients that are connected", values: [connected], atLeast: CLIENTS }),
        report({
          name: "p99 of a normal client with ÷ without slow clients",
          values: pairs.map(([a, b]) => a / b),
          atMost: 2,
        }),
      ].every(Boolean);
    } finally {
      clients.kill("SIGKILL");
    }
  });
}

async function registerJobs(server: MeasuredServer): Promise<void> {
  const groups = [
    { Name: "web", Count: 0, Tasks: [{ Name: "main", Driver: "raw_exec", Config: { command: "true" } }] },
  ];
  for (let number = 0; number < LARGE_JOBS; number++)
    await server.call("PUT", "/v1/jobs", {
      Job: { ID: `job-${number}`, Meta: { text: "x".repeat(META_LENGTH) }, TaskGroups: groups },
    });
}

/** Returns the 99th percentile of the times of requests that read an object, read a page, or send a body. */
async function latencyMs(server: MeasuredServer): Promise<number> {
  const requests = [
    () => server.call("GET", "/v1/job/job-1/summary"),
    () => server.call("GET", "/v1/jobs?per_page=10"),
    () => server.call("PUT", "/v1/search", { Prefix: "job-15", Context: "jobs" }),
  ];
  const timesMs: number[] = [];
  while (timesMs.length < REQUESTS_PER_ROUND)
    for (const send of requests) {
      const beganMs = performance.now();
      await send();
      timesMs.push(performance.now() - beganMs);
    }
  return timesMs.sort((left, right) => left - right)[Math.floor(timesMs.length * 0.99)] as number;
}
