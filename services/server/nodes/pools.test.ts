import { describe, expect, test } from "vitest";
import { NodePool } from "#core/model";
import { empty } from "#core/schema";
import { NodePools } from "#server/nodes";
import { ManualLeader, sampleJob, sampleNode } from "#test/models";

function region(): { readonly server: ManualLeader; readonly pools: NodePools; readonly names: () => string[] } {
  const server = new ManualLeader();
  server.leader.lead(true);
  const pools = new NodePools({ propose: (command) => server.propose(command), region: "global" });
  return { server, pools, names: () => [...server.store.nodePools.values()].map(({ name }) => name) };
}

const pool = (name: string): NodePool => empty(NodePool, { name });

describe("node pools", () => {
  test("include the built-in ones and those of nodes that register", async () => {
    const { server, names } = region();
    expect(names()).toEqual(["all", "default"]);
    await server.nodes.register(sampleNode(1, { nodePool: "edge" }));
    expect(names()).toEqual(["all", "default", "edge"]);
  });

  test("can be created and deleted, except while nodes or jobs use them", async () => {
    const { server, pools, names } = region();
    await pools.put(pool("gpu"));
    expect(names()).toContain("gpu");
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const payload = { ...options, job: sampleJob({ nodePool: "gpu" }), submission: null, evaluation: null };
    await server.propose({ name: "jobRegister", payload: { ...payload, trackedVersions: 6 } });
    const message = '1 error occurred:\n\t* node pool "gpu" has non-terminal jobs in regions: [global]\n\n';
    expect(await pools.delete("gpu")).toMatchObject({ ok: false, failure: { message } });
    const deregistration = {
      namespace: "default",
      jobId: "web",
      purge: true,
      evaluation: null,
      noShutdownDelay: false,
      trackedVersions: 6,
    };
    await server.propose({ name: "jobDeregister", payload: deregistration });
    expect(await pools.delete("gpu")).toMatchObject({ ok: true });
    expect(names()).toEqual(["all", "default"]);
  });

  test("refuse bad names and changes to the built-in ones", async () => {
    const { pools, names } = region();
    for (const name of ["", "a b", "x".repeat(129), "all", "default"])
      expect(await pools.put(pool(name))).toMatchObject({ ok: false, failure: { code: "bad_request" } });
    for (const name of ["all", "default", "void"]) expect(await pools.delete(name)).toMatchObject({ ok: false });
    expect(names()).toEqual(["all", "default"]);
  });
});
