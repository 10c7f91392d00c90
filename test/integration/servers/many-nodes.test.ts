import { expect, onTestFinished, test } from "vitest";
import { Crowd } from "#test/clients";
import { type RegionServer, ServerRegion, until } from "#test/support";

/** With this many nodes, a follower sends their heartbeats to the leader in bundles. */
const NODES = 120;

test("the many nodes of a follower have their heartbeats answered, before and after a change of leader", async () => {
  const region = await ServerRegion.start({ config: "server {\n raft_multiplier = 4\n}" });
  onTestFinished(() => region.close());
  const leader = await region.leader();
  const [follower, successor] = (await region.followers()) as [RegionServer, RegionServer];
  const servers = [follower.rpcAddress];
  const crowd = await Crowd.join({ servers, count: NODES, nodesPerConnection: 40, heartbeatMs: 300 });
  onTestFinished(() => crowd.leave());
  const furtherHeartbeats = (): Promise<unknown> => {
    const wanted = crowd.totals.heartbeats + 4 * NODES;
    return until("further heartbeats", () => crowd.totals.heartbeats >= wanted);
  };

  await furtherHeartbeats();
  await leader.agent.call(`/v1/operator/raft/transfer-leadership?id=${successor.id}`, {});
  await until("the nodes have left the former leader", () => crowd.totals.lostStreams >= NODES);
  await furtherHeartbeats();
  const nodes = await successor.agent.call<{ Status: string }[]>("/v1/nodes");
  expect(nodes.filter((node) => node.Status === "ready")).toHaveLength(NODES);
});
