import { generateKeyPairSync } from "node:crypto";
import { expect, test, vi } from "vitest";
import type { MeshSubject } from "#core/model";
import { NativeRegion, sampleNode, sampleSidecar } from "#test/models";

const NODE = sampleNode(1).id;

function twoTeams(meta: Record<string, string> = {}): NativeRegion {
  const region = new NativeRegion();
  region.run("api", { name: "api", meta }, "greedy");
  region.run("api", { name: "api" }, "modest");
  return region;
}

/** Returns subjects that all select every instance of the service. */
function subsets(namespace: string, count: number): MeshSubject[] {
  const subject = { topic: "proxies", namespace, name: "api", region: "", version: "" } as const;
  return Array.from({ length: count }, (_, at) => ({ ...subject, detail: `Service.Port != ${at}` }));
}

function positionsIn(region: NativeRegion, subjects: readonly MeshSubject[]): number[] {
  const { items } = region.mesh.subjects.newsFor(NODE, subjects);
  return items.map((item) => (JSON.parse(item) as { Position: number }).Position);
}

test("a namespace gets its certificate within a second while another one asks for hundreds", async () => {
  using region = twoTeams();
  const { publicKey: key } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const publicKey = key.export({ type: "spki", format: "pem" }).toString();
  const sign = (namespace: string) => region.mesh.authority.sign(NODE, { namespace, service: "api", publicKey });
  const outcomes: string[] = [];
  const flood = Array.from({ length: 500 }, async () => {
    const signed = await sign("greedy");
    outcomes.push(signed.ok ? "signed" : signed.failure.code);
  });
  await Promise.all(flood.slice(0, 100));
  const count = (outcome: string) => outcomes.filter((each) => each === outcome).length;
  expect([count("signed"), count("too_many")]).toEqual([100, 100]);
  const modest = sign("modest");
  await region.time.pass(1000);
  expect((await modest).ok).toBe(true);
  await Promise.all(flood.slice(0, 199));
  expect(count("signed")).toBe(199);
});

test("costly subjects use up only the time of their own namespace, and arrive later", async () => {
  using region = twoTeams();
  const { services } = region.book.store;
  const get = services.get.bind(services);
  vi.spyOn(services, "get").mockImplementation((namespace, name) => {
    if (namespace === "greedy") region.time.freeze(10);
    return get(namespace, name);
  });
  const positions = positionsIn(region, [...subsets("greedy", 1000), ...subsets("modest", 1)]);
  expect(positions).toContain(1000);
  expect(region.time.monotonicMs()).toBeLessThan(100);
  const names = Array.from({ length: 20 }, (_, at) => `s${at}`);
  const [greedy, modest] = [
    region.watch(sampleSidecar("api", ...names), "greedy"),
    region.watch(sampleSidecar("api", "api"), "modest"),
  ];
  await region.pass(400);
  expect([greedy.length, modest.length]).toEqual([0, 1]);
  await region.pass(5000);
  expect(greedy).toHaveLength(1);
});

test.each(["roots", "split"] as const)("a node cannot use up the time of a namespace with the topic %s", (topic) => {
  using region = twoTeams();
  const [wanted] = subsets("modest", 1) as [MeshSubject];
  // Each subject that is computed takes 10 ms.
  let nowMs = 0;
  vi.spyOn(region.time, "monotonicMs").mockImplementation(() => (nowMs += 10));
  const flood = Array.from({ length: 10 }, (_, at) => ({ ...wanted, topic, name: `invented-${at}` }));
  region.mesh.subjects.newsFor(sampleNode(2).id, flood);
  expect(positionsIn(region, [wanted])).toEqual([0]);
});

test("large subjects do not push those of another namespace out of an answer", () => {
  using region = twoTeams({ note: "x".repeat(30_000) });
  const positions = positionsIn(region, [...subsets("greedy", 1000), ...subsets("modest", 3)]);
  expect(positions.length).toBeLessThan(200);
  expect(positions).toEqual(expect.arrayContaining([1000, 1001, 1002]));
});
