/** This program runs on the simulated machine of the takeover trial, once before its reboot and once after it. */
import assert from "node:assert/strict";
import { readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "#core/base";
import { ContainerDaemon, contiguousLines, eventLines, until } from "#test/support";
import { type Census, noteCgroups } from "./takeover-census.ts";
import { TakeoverNode } from "./takeover-node.ts";
import { compileCounter, type Counter, DRIVERS, EXIT_CODE, prepareJob, tellToExit, VOLUME } from "./takeover-tasks.ts";

/**
 * One in this many rounds also starts a task and lets it exit. Doing so in every round would cost more than the
 * takeovers.
 */
const ROUNDS_PER_EXIT = 5;
const ROUNDS_PER_CENSUS = 25;

/** The facts that the first boot leaves for the second. */
interface BootRecord {
  readonly daemons: readonly ContainerDaemon["home"][];
  readonly volumePath: string;
  readonly idle: Census;
  readonly busy: Census;
}

const [folder = "", boot, kills, seed] = process.argv.slice(2);
const random = new Prng(Number(seed ?? 1));
const recordFile = join(folder, "memory.json");
const lasting = DRIVERS.map(
  (driver): Counter => ({
    id: `lasting-${driver}`,
    driver,
    type: "service",
    isBridged: ["exec", "docker", "podman"].includes(driver),
  }),
);

function say(text: string): void {
  process.stdout.write(`        takeover, ${process.uptime().toFixed(0)} s after the ${boot} boot: ${text}\n`);
}

async function firstBoot(): Promise<void> {
  const node = await TakeoverNode.start(
    folder,
    await Promise.all([ContainerDaemon.start("docker"), ContainerDaemon.start("podman")]),
  );
  const specification = { Volume: { Name: VOLUME, Parameters: { mode: "0755" } } };
  const volumePath = (await node.agent.call<{ Volume: { HostPath: string } }>("/v1/volume/host/create", specification))
    .Volume.HostPath;
  compileCounter(volumePath);
  // Run one batch task for each driver before the first census. These tasks create the resources that all later ones
  // share, such as the bridge, which then do not count as leftovers.
  const first = lasting.map(
    (counter): Counter => ({ ...counter, id: `first-${counter.driver}`, type: "batch", isBridged: !counter.isBridged }),
  );
  await submit(node, first, volumePath);
  await exitUnseen(node, first, volumePath);
  const idle = await node.steadyCensus();
  say("all drivers kept the exit codes of tasks that ended without an agent");
  await submit(node, lasting, volumePath);
  for (const counter of lasting) await node.expectOutput(counter);
  const record: BootRecord = {
    daemons: node.daemons.map(({ home }) => home),
    volumePath,
    idle,
    busy: await node.steadyCensus(),
  };
  const pids = lasting.map((counter) => node.pidsOf(counter));
  await killAgents(node, record, pids);
  await killDaemons(node, record, pids);
  await fillDisk(node, record, pids);
  writeFileSync(recordFile, JSON.stringify(record));
}

async function secondBoot(): Promise<void> {
  const { daemons, volumePath, idle, busy } = JSON.parse(readFileSync(recordFile, "utf8")) as BootRecord;
  const node = await TakeoverNode.start(
    folder,
    await Promise.all(daemons.map((home) => ContainerDaemon.afterReboot(home))),
  );
  await expectRunning(node);
  await node.expectCensus(busy, "after the reboot");
  // This also checks that the volume was mounted again, because the request to exit reaches the tasks through it.
  await exitUnseen(node, lasting, volumePath);
  await node.expectCensus(idle, "after all jobs were removed");
  say("all tasks ran again, and left nothing behind");
}

async function submit(node: TakeoverNode, counters: readonly Counter[], volumePath: string): Promise<void> {
  for (const counter of counters) await node.agent.call("/v1/jobs", prepareJob(counter, volumePath));
}

/** Makes tasks exit while no agent runs. The next agent must learn their exit codes. */
async function exitUnseen(node: TakeoverNode, counters: readonly Counter[], volumePath: string): Promise<void> {
  for (const counter of counters) await node.expectOutput(counter);
  noteCgroups(folder);
  await node.agent.kill();
  for (const counter of counters) tellToExit(counter, volumePath);
  await until("the tasks end", () => counters.every((counter) => node.pidsOf(counter).length === 0));
  await node.startAgent();
  for (const counter of counters) {
    await until(
      `the end of ${counter.id} is reported`,
      async () => (await node.allocation(counter)).ClientStatus !== "running",
    );
    const events = eventLines(await node.allocation(counter));
    assert.ok(
      events.some((line) => line.startsWith(`Terminated: Exit Code: ${EXIT_CODE}`)),
      `${counter.id} lost its exit code:\n${events.join("\n")}`,
    );
    if (counter.type === "batch") contiguousLines(await node.log(counter), counter.id);
  }
  await node.remove(counters);
}

async function killAgents(
  node: TakeoverNode,
  { volumePath, busy }: BootRecord,
  pids: readonly number[][],
): Promise<void> {
  const firstDriver = random.below(DRIVERS.length);
  const before = node.restarts;
  const isEnough = (rounds: number): boolean => rounds >= ROUNDS_PER_EXIT && node.restarts - before >= Number(kills);
  for (let round = 1; !isEnough(round - 1); round++) {
    const driver =
      round % ROUNDS_PER_EXIT === 0 ? DRIVERS[(firstDriver + round / ROUNDS_PER_EXIT) % DRIVERS.length] : undefined;
    const starting: Counter[] = driver
      ? [{ id: `round-${round}-${driver}`, driver, type: "batch", isBridged: random.below(2) === 0 }]
      : [];
    await submit(node, starting, volumePath);
    await killSoon(node, driver ? 1000 : 100);
    // Some agents are killed in the middle of their takeover.
    if (random.below(4) === 0) await killSoon(node, 500);
    if (driver) await exitUnseen(node, starting, volumePath);
    await expectUndisturbed(node, pids, `in round ${round}`);
    if (round % ROUNDS_PER_CENSUS !== 0 && !isEnough(round)) continue;
    await node.expectCensus(busy, `after round ${round}`);
    say(`${round} rounds with ${node.restarts - before} kills passed`);
  }
}

async function killSoon(node: TakeoverNode, withinMs: number): Promise<void> {
  await sleep(random.below(withinMs));
  assert.ok(node.agent.isAlive, `the agent ended by itself:\n${node.agent.output}`);
  await node.agent.kill();
  await node.startAgent();
}

async function killDaemons(node: TakeoverNode, { busy }: BootRecord, pids: readonly number[][]): Promise<void> {
  await Promise.all(node.daemons.map((daemon) => daemon.kill()));
  await sleep(random.below(1000));
  if (random.below(2) === 0) await killSoon(node, 1);
  await Promise.all(node.daemons.map((daemon) => daemon.resume()));
  await expectUndisturbed(node, pids, "after the daemons were killed");
  await node.expectCensus(busy, "after the daemons were killed");
  say("the tasks outlasted dockerd and the Podman service");
}

/**
 * Fills the disk, restarts the agent, and frees the disk again. Output may be lost while the disk is full, so the logs
 * may have gaps, but must continue afterwards.
 */
async function fillDisk(node: TakeoverNode, { busy }: BootRecord, pids: readonly number[][]): Promise<void> {
  const ballast = join(folder, "disk/ballast");
  const { blocks, bsize } = statfsSync(join(folder, "disk"));
  assert.throws(() => writeFileSync(ballast, Buffer.alloc(blocks * bsize)), /ENOSPC/);
  await killSoon(node, 1000);
  // A log can still grow until its last block is full.
  for (const counter of lasting) await until(`the log of ${counter.id} has no room`, () => isStalled(node, counter));
  rmSync(ballast);
  assert.deepEqual(await expectRunning(node), pids, "tasks were restarted while the disk was full");
  await node.expectCensus(busy, "after the disk was full");
  say("the tasks outlasted a full disk");
}

async function isStalled(node: TakeoverNode, counter: Counter): Promise<boolean> {
  const before = await node.log(counter);
  await sleep(300);
  return before === (await node.log(counter));
}

/** Waits until the agent controls all lasting tasks and collects their output. Returns their processes. */
async function expectRunning(node: TakeoverNode): Promise<number[][]> {
  // On a busy machine, asking about all tasks at once would leave the agent little time for its takeover.
  for (const counter of lasting) await node.expectControl(counter);
  return Promise.all(
    lasting.map(async (counter) => {
      await node.expectOutput(counter);
      const pids = node.pidsOf(counter);
      assert.equal(pids.length, 1, `${counter.id} has ${pids.length} processes`);
      return pids;
    }),
  );
}

async function expectUndisturbed(node: TakeoverNode, pids: readonly number[][], moment: string): Promise<void> {
  assert.deepEqual(await expectRunning(node), pids, `tasks were restarted ${moment}`);
  for (const counter of lasting) contiguousLines(await node.log(counter), `the log of ${counter.id} ${moment}`);
}

try {
  await (boot === "first" ? firstBoot() : secondBoot());
} catch (error) {
  process.stderr.write(`${(error as Error).stack}\n`);
  process.exitCode = 1;
}
noteCgroups(folder);
// The kernel now kills all other processes of the machine, as a power failure would.
process.exit();
