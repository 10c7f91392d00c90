/** Measures the templates of running tasks, with a real agent, Consul and Vault. */
import { once } from "node:events";
import { watch } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import { TemplateRegion, until, VaultProcess, type WatchedJob } from "#test/support";
import { report } from "./ratio.ts";

const QUIET_MS = 20;
const WRITES = 300;
const TASKS = 5;
const TEMPLATES_PER_TASK = 20;
const SECRETS = 10_000;
const SEEDERS = 8;

export async function liveTemplates(): Promise<boolean> {
  const vault = await VaultProcess.start();
  const proxy = await countingProxy(vault.address);
  let region: TemplateRegion | undefined;
  try {
    region = await TemplateRegion.start(vault, vault.agentBlock().replace(vault.address, proxy.address));
    return [...(await changes(region)), await manySecrets(region, vault, proxy.peak)].every(Boolean);
  } finally {
    try {
      await region?.stop();
    } finally {
      await vault.stop();
    }
  }
}

/** Changes one key, on which one of a hundred templates depends. */
async function changes(region: TemplateRegion): Promise<boolean[]> {
  const jobs: WatchedJob[] = [];
  for (let task = 0; task < TASKS; task++) {
    const blocks = Array.from({ length: TEMPLATES_PER_TASK }, (_, index) => ({
      EmbeddedTmpl: `{{ key "${task === 0 && index === 0 ? "changing" : `steady/${index % 10}`}" }}`,
      DestPath: `local/${index}`,
      Wait: { Min: QUIET_MS * 1e6, Max: 1e9 },
    }));
    jobs.push(await region.run(`keys-${task}`, blocks));
  }
  for (const path of ["changing", ...Array.from({ length: 10 }, (_, index) => `steady/${index}`)])
    await region.putKey(path, "first");
  await Promise.all(jobs.map((job) => job.prints("up")));
  const renderings = async (): Promise<number> =>
    (await Promise.all(jobs.map((job) => region.status(job)))).flat().reduce((sum, one) => sum + one.renderings, 0);
  const before = await renderings();
  const delays: number[] = [];
  for (let write = 0; write < WRITES; write++) delays.push(await delayMs(region, jobs[0] as WatchedJob, String(write)));
  const p99 = delays.toSorted((left, right) => left - right)[Math.ceil(WRITES * 0.99) - 1] as number;
  const perChange = ((await renderings()) - before) / WRITES;
  return [
    report({ name: "ms from a Consul write to the renamed file, beyond the quiet period", values: delays }),
    report({ name: "the 99th percentile of that time", values: [p99], atMost: 100 }),
    report({
      name: `renderings per change, among ${TASKS * TEMPLATES_PER_TASK} templates`,
      values: [perChange],
      atMost: 1,
    }),
  ];
}

/**
 * Writes `value` to Consul, and returns the time until the rendered file contains it, minus the quiet period. The time
 * includes Consul's own commit.
 */
async function delayMs(region: TemplateRegion, job: WatchedJob, value: string): Promise<number> {
  await pause(QUIET_MS);
  const watcher = watch(join(job.folder, "main/local"));
  const beganMs = performance.now();
  try {
    await region.putKey("changing", value);
    while (job.read("main/local/0") !== value) await once(watcher, "change", { signal: AbortSignal.timeout(60_000) });
    return performance.now() - beganMs - QUIET_MS;
  } finally {
    watcher.close();
  }
}

async function manySecrets(region: TemplateRegion, vault: VaultProcess, peak: () => number): Promise<boolean> {
  const values = Array.from({ length: SECRETS }, (_, index) => `value-${index};`);
  await vault.call("sys/mounts/kv", { type: "kv" });
  await vault.addRole("many", ["kv/*"]);
  const unwritten = values.entries();
  const seed = async (): Promise<void> => {
    for (const [index, value] of unwritten) await vault.call(`kv/${index}`, { value });
  };
  await Promise.all(Array.from({ length: SEEDERS }, seed));
  const text = `{{ range loop ${SECRETS} }}{{ with secret (print "kv/" .) }}{{ .Data.value }}{{ end }}{{ end }}`;
  const beganMs = performance.now();
  const job = await region.run("many", [text], { Vault: { Role: "many" } });
  await until("the task starts", async () => (await job.allocation()).ClientStatus !== "pending", 300_000);
  if (job.read("main/local/out") !== values.join(""))
    throw new Error(`the file is wrong:\n${(await job.events()).join("\n")}`);
  report({ name: `seconds until a task with ${SECRETS} secrets runs`, values: [(performance.now() - beganMs) / 1000] });
  return report({ name: "most connections to Vault at the same time", values: [peak()], atMost: 16 });
}

/** Forwards connections to `target`, and counts how many are open at the same time. */
async function countingProxy(target: string): Promise<{ address: string; peak: () => number }> {
  let [open, peak] = [0, 0];
  const server = createServer({ noDelay: true }, (socket) => {
    peak = Math.max(peak, ++open);
    pipeline(
      socket,
      connect({ port: Number(new URL(target).port), host: "127.0.0.1", noDelay: true }),
      socket,
      () => open--,
    );
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return { address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, peak: () => peak };
}
