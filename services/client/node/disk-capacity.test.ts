import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { orThrow } from "#core/base";
import { AllocatedResources, Allocation, Node, NodeResources } from "#core/model";
import { empty } from "#core/schema";
import { diskSpace } from "#client/fingerprint";
import { clientConfig, ManualTime, MemoryLogger } from "#test/clients";
import { rootComponents, SmallDisk } from "#test/support";
import { DiskCapacity } from "./disk-capacity.ts";

let disk: SmallDisk;

/** Starts to watch the disk as a new agent does. `reported` collects the capacities that the servers would receive. */
function startAgent({ inheritedMib = 0, diskFreeMib = 0 } = {}) {
  const base = clientConfig(disk.path);
  const config = { ...base, fingerprint: { ...base.fingerprint, diskFreeMib } };
  for (const folder of [config.stateDirectory, config.allocDirectory]) mkdirSync(folder, { recursive: true });
  const [time, logger, capacity] = [new ManualTime(), new MemoryLogger(), new DiskCapacity(config.stateDirectory)];
  const shared = { networks: null, ports: null, diskMb: inheritedMib };
  const allocation = empty(Allocation, { allocatedResources: empty(AllocatedResources, { shared }) });
  orThrow(capacity.restore([{ allocation, isDone: false }], logger));
  const diskMb = diskFreeMib || diskSpace(disk.path).freeMib;
  let node = empty(Node, { nodeResources: empty(NodeResources, { disk: { diskMb } }) });
  const reported: (number | undefined)[] = [];
  const report = (): void => void reported.push(node.nodeResources?.disk.diskMb);
  const changed = (next: Node): void => {
    node = next;
    if (reported.length > 0) report();
  };
  capacity.watch({ config, timers: time, logger, signal: new AbortController().signal, node: () => node, changed });
  report();
  return { time, reported };
}

const use = (mib: number): void => writeFileSync(join(disk.path, "data"), Buffer.alloc(mib * 1024 * 1024));

describe.runIf(rootComponents())("the disk capacity of a node", () => {
  beforeEach(() => {
    const mounted = SmallDisk.mount(mkdtempSync(join(tmpdir(), "drover-capacity-")), 40);
    if (typeof mounted === "string") throw new Error(mounted);
    disk = mounted;
  });
  afterEach(() => {
    disk.unmount();
    rmSync(disk.path, { recursive: true });
  });

  test("grows when much space is freed, and never shrinks", async () => {
    use(40);
    const { time, reported } = startAgent();
    for (const usedMib of [35, 10, 5, 30]) {
      use(usedMib);
      await time.pass(60_000);
    }
    expect(reported).toEqual([0, 30]);
  });

  test("is the same after a restart, however much of their reservations the allocations use", () => {
    startAgent();
    use(15);
    expect(startAgent({ inheritedMib: 20 }).reported).toEqual([40]);
    expect(startAgent().reported).toEqual([24]);
    expect(startAgent({ inheritedMib: 20 }).reported).toEqual([24]);
  });

  test("covers only the allocations after a restart on a full disk, until space is freed", async () => {
    startAgent();
    use(15);
    disk.fill();
    const { time, reported } = startAgent({ inheritedMib: 20 });
    disk.free();
    await time.pass(60_000);
    expect(reported).toEqual([20, 40]);
  });

  test("is not measured if disk_free_mb sets it", async () => {
    const { time, reported } = startAgent({ diskFreeMib: 5 });
    await time.pass(60_000);
    expect(reported).toEqual([5]);
  });
});
