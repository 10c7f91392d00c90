import fc from "fast-check";
import { expect, test, vi } from "vitest";
import { err, orThrow, Prng, type Result } from "#core/base";
import { NodeRights, readSubject, type SubjectName } from "#core/native-mesh";
import { NativeRegion } from "#test/models";
import { Feed } from "./feed.ts";
import type { Followed, ServerAccess } from "./followed.ts";

const proxiesOf = (name: string): SubjectName => ({ topic: "proxies", namespace: "default", name, detail: "" });

function feedOf({ time }: NativeRegion, post: ServerAccess["post"]): Feed {
  return new Feed({ post, region: "global", clock: time, timers: time, random: new Prng(1) });
}

/** The way between a node and its servers, on which requests are delayed and answers get lost. */
class Network {
  /** A server without sessions skips their fields. What it reads is also what a node without sessions sends. */
  hasSessions = true;
  next: "delivered" | "lost" | "delayed" = "delivered";
  readonly #region: NativeRegion;
  readonly #delayed: (() => void)[] = [];

  constructor(region: NativeRegion) {
    this.#region = region;
  }

  readonly post = async (path: string, body: string, signal: AbortSignal): Promise<Result<string>> => {
    const fate = this.next;
    this.next = "delivered";
    if (fate === "delayed") await new Promise<void>((resolve) => this.#delayed.push(resolve));
    const read = this.hasSessions ? body : JSON.stringify({ Subjects: (JSON.parse(body) as Sent).Subjects });
    // The server may not notice that the node has given up a request.
    const answer = await this.#region.post(path, read, fate === "delivered" ? new AbortController().signal : signal);
    return fate === "lost" ? err("unavailable", "the connection broke") : answer;
  };

  deliver(): void {
    for (const resume of this.#delayed.splice(0)) resume();
  }
}

interface Sent {
  readonly Subjects: readonly object[];
  readonly Changes?: readonly object[];
}

const names = fc.constantFrom("a", "b", "c", "d");
const steps = fc.record({
  what: fc.oneof(
    { weight: 3, arbitrary: fc.record({ toggled: names }) },
    { weight: 3, arbitrary: fc.record({ job: fc.nat(1), name: names }) },
    fc.record({ newLeaderHasSessions: fc.constantFrom(true, true, false) }),
  ),
  fate: fc.constantFrom<Network["next"]>("delivered", "delivered", "lost", "delayed"),
  waitMs: fc.constantFrom(0, 1, 60, 60, 1000, 1000, 70_000),
});

test("a node has the current subjects after any changes, lost answers, late requests and new leaders", async () => {
  const property = fc.asyncProperty(fc.array(steps, { minLength: 30, maxLength: 40 }), async (all) => {
    using region = new NativeRegion();
    region.run("web", { name: "web" });
    const network = new Network(region);
    const feed = feedOf(region, network.post);
    const followed = new Map<string, Followed<unknown>>();
    const delivered = new Set<unknown>();
    const toggle = (name: string): void => {
      followed.get(name)?.[Symbol.dispose]();
      if (followed.delete(name)) return;
      const value: Followed<unknown> = feed.follow(proxiesOf(name), "default", () => delivered.add(value.value()));
      followed.set(name, value);
    };
    toggle("web");
    for (const { what, fate, waitMs } of all) {
      network.next = fate;
      if ("toggled" in what) toggle(what.toggled);
      else if ("job" in what) region.run(`job-${what.job}`, { name: what.name });
      else {
        network.hasSessions = what.newLeaderHasSessions;
        region.mesh.sessions.endAll();
      }
      await region.time.pass(waitMs);
      if (waitMs !== 1000) continue;
      network.next = "delivered";
      network.deliver();
      await region.time.pass(6000);
      for (const [name, { value }] of followed)
        expect(JSON.stringify(value())).toBe(orThrow(readSubject(region.book.store, proxiesOf(name), "global")).value);
    }
    expect([...delivered].filter((value) => value !== undefined && !Array.isArray(value))).toEqual([]);
  });
  await fc.assert(property, { numRuns: 25, endOnFailure: true });
}, 60_000);

test("requests and the server's work concern only the subjects that change, until the session expires", async () => {
  using region = new NativeRegion();
  region.run("web", { name: "web" });
  const sent: Sent[] = [];
  const feed = feedOf(region, (path, body, signal) => {
    sent.push(JSON.parse(body) as Sent);
    return region.post(path, body, signal);
  });
  const follow = (name: string) => feed.follow<unknown[]>(proxiesOf(name), "default", () => undefined);
  const [first, second] = Array.from({ length: 100 }, (_, at) => follow(`s${at}`));
  await region.time.pass(1000);
  using checks = vi.spyOn(NodeRights.prototype, "mayRead");
  sent.length = 0;
  second![Symbol.dispose]();
  region.run("s0", { name: "s0" });
  await region.time.pass(1000);
  const added = follow("web");
  await region.time.pass(1000);
  expect([first!.value()?.length, added.value()?.length]).toEqual([1, 1]);
  expect(sent.map(({ Subjects, Changes }) => [Subjects.length, Changes?.length])).toEqual([
    [1, 2],
    [1, 3],
    [1, 1],
  ]);
  expect(checks.mock.calls.length).toBeLessThan(10);
  await region.time.pass(190_000);
  expect(sent.filter(({ Subjects }) => Subjects.length === 100)).toHaveLength(1);
});
