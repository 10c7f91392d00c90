import { expect, onTestFinished, test } from "vitest";
import { Crowd } from "#test/clients";
import { freePorts, type RegionServer, scriptJob, ServerRegion, until } from "#test/support";

const HOUR_MS = 3_600_000;
const AHEAD_MS = 2 * HOUR_MS;
const shiftClock = encodeURIComponent(`const now = Date.now; Date.now = () => now() + ${AHEAD_MS};`);
const wrapper = ["env", `NODE_OPTIONS=--import=data:text/javascript,${shiftClock}`];

interface Placed {
  readonly NodeID: string;
  readonly DesiredStatus: string;
}

async function elect(region: ServerRegion, server: RegionServer): Promise<void> {
  await until(`${server.name} leads`, async () => {
    const leader = await region.leader();
    if (leader === server) return true;
    await leader.agent.call(`/v1/operator/raft/transfer-leadership?id=${server.id}`, {}).catch(() => undefined);
    return false;
  });
}

test("a drain keeps its remaining time when a server whose clock is ahead leads for a while", async () => {
  const places = [{ ports: await freePorts(), wrapper }];
  const region = await ServerRegion.start({ places, config: "server { raft_multiplier = 4 }" });
  onTestFinished(() => region.close());
  const [ahead, correct] = region.servers as [RegionServer, RegionServer];
  await until("the warning", () => correct.agent.output.includes("server-1.global is more than 5 s ahead of"));
  await until("the other warning", () => ahead.agent.output.includes("server-2.global is more than 5 s behind"));
  await elect(region, correct);
  const crowd = await Crowd.join({ servers: [correct.rpcAddress], count: 1, nodesPerConnection: 1, heartbeatMs: 300 });
  onTestFinished(() => crowd.leave());
  const { agent } = correct;
  await agent.call("/v1/jobs", scriptJob("report", "sleep 3000", { type: "batch" }));
  const placed = () => agent.call<Placed[]>("/v1/job/report/allocations");
  const { NodeID } = await until("the placement", async () => (await placed())[0]);
  await agent.call(`/v1/node/${NodeID}/drain`, { DrainSpec: { Deadline: HOUR_MS * 1e6 } });
  const deadlineMs = async (): Promise<number> => {
    const node = await agent.call<{ DrainStrategy: { ForceDeadline: string } }>(`/v1/node/${NodeID}`);
    return Date.parse(node.DrainStrategy.ForceDeadline);
  };
  const firstMs = await deadlineMs();
  const isShiftedBy = async (ms: number) => Math.abs((await deadlineMs()) - firstMs - ms) < HOUR_MS / 10;

  await elect(region, ahead);
  await until("the deadline follows the new leader's clock", () => isShiftedBy(AHEAD_MS));
  await elect(region, correct);
  await until("the deadline is back", () => isShiftedBy(0));
  expect(await placed()).toMatchObject([{ DesiredStatus: "run" }]);
});
