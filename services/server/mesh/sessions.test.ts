import { expect, test, vi } from "vitest";
import { orThrow } from "#core/base";
import { MESH_SUBJECTS_MAX, MESH_WATCH_BYTES_MAX, type MeshSubject, MeshWatch } from "#core/model";
import { empty } from "#core/schema";
import { NativeRegion, sampleNode } from "#test/models";

const NODE = sampleNode(1).id;
const web: MeshSubject = { topic: "proxies", namespace: "default", name: "web", detail: "", region: "", version: "" };

interface Answer {
  readonly Session?: string;
  readonly News?: readonly { readonly Version: string; readonly Error?: string }[];
}

function ask(region: NativeRegion, request: Partial<MeshWatch>, nodeId = NODE): Answer {
  return JSON.parse(orThrow(region.mesh.sessions.ask(nodeId, empty(MeshWatch, request)))().json) as Answer;
}

/** Opens a session in which the node is up to date with the proxies of `web`. */
function opened(region: NativeRegion): string {
  region.run("web", { name: "web" });
  const { Session: session = "", News: news } = ask(region, { subjects: [web], sequence: 1 });
  const changes = [{ position: 0, subject: { ...web, version: news![0]!.Version } }];
  expect(ask(region, { session, sequence: 2, changes }).News).toEqual([]);
  return session;
}

test("neither a late request nor another node can change a session", () => {
  using region = new NativeRegion();
  const session = opened(region);
  const changes = [{ position: 0, subject: null }];
  expect(ask(region, { session, sequence: 1, changes })).toEqual([]);
  expect(ask(region, { session, sequence: 3, changes }, sampleNode(2).id)).toEqual([]);
  region.run("web-2", { name: "web" });
  expect(ask(region, { session, sequence: 3 }).News).toHaveLength(1);
});

test("a session tells a node nothing more about a namespace in which its last allocation has ended", () => {
  using region = new NativeRegion();
  const session = opened(region);
  region.book.report("complete", region.book.slots("web"));
  expect(ask(region, { session, sequence: 3 }).News?.[0]?.Error).toContain("no service of this node");
});

test("a session that grows beyond its limit ends, and leaves no waiters behind", () => {
  using region = new NativeRegion();
  const session = opened(region);
  const subject = { ...web, name: "x".repeat(MESH_WATCH_BYTES_MAX / 2), namespace: "other" };
  const answers = Array.from({ length: 12 }, (_, at) =>
    ask(region, { session, sequence: 3 + at, changes: [{ position: 1 + at, subject }] }),
  );
  expect([answers[0]?.Session, answers.at(-1)]).toEqual([session, []]);
  // The cache of subjects still waits for a change of `web`.
  expect(region.watches.size).toBe(1);
});

test("a chain with many routes is followed, but its keys are not kept for each time that a node lists it", async () => {
  using region = new NativeRegion();
  region.run("web", { name: "web" });
  const Routes = Array.from({ length: 50 }, (_, at) => ({ Destination: { Service: `s${at}` } }));
  await region.write({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
  await region.write({ Kind: "service-router", Name: "web", Routes });
  const chain: MeshSubject = { ...web, topic: "chain" };
  const { Version: version } = ask(region, { subjects: [chain], sequence: 1 }).News![0]!;
  const subjects = Array.from({ length: 100 }, () => ({ ...chain, version }));
  const find = orThrow(region.mesh.sessions.ask(NODE, empty(MeshWatch, { subjects, sequence: 1 })));
  const woken = vi.fn<() => void>();
  region.watches.park(find().watch, woken);
  expect(region.watches.size).toBeLessThan(10);
  await region.write({ Kind: "service-resolver", Name: "s49", ConnectTimeout: "1s" });
  expect([woken.mock.calls.length, find().isNew]).toEqual([1, true]);
});

test("a node for whose session the server has no room is served without one", () => {
  using region = new NativeRegion();
  region.run("web", { name: "web" });
  const large = empty(MeshWatch, { subjects: Array.from({ length: MESH_SUBJECTS_MAX }, () => web), sequence: 1 });
  for (let at = 2; at < 33; at++) region.mesh.sessions.ask(sampleNode(at).id, large);
  expect(ask(region, large)).toHaveLength(MESH_SUBJECTS_MAX);
  region.time.freeze(120_000);
  expect(ask(region, large).News).toHaveLength(MESH_SUBJECTS_MAX);
});
