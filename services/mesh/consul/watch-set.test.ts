import { expect, test } from "vitest";
import { healthOf, type HealthRow, PROXY_WELL } from "#core/mesh";
import type { Watches } from "#integrations/consul";
import { ManualTime } from "#test/clients";
import { WatchSet } from "./watch-set.ts";

function row(status: string): HealthRow {
  return {
    Node: { Node: "one", Address: "127.0.0.1", Datacenter: "dc1" },
    Service: { ID: "api-1", Service: "api-sidecar-proxy", Address: "", Port: 21_000 },
    Checks: [{ CheckID: "drover-mesh:api-1", Status: status, Output: PROXY_WELL }],
  };
}

test("after a remote Consul agent restarts, its proxies get a grace period before they count as critical", () => {
  const answer: { changed?: (text: string) => void } = {};
  const due: (() => void)[] = [];
  const watches = {
    timers: { after: (_delayMs: number, call: () => void) => ({ cancel: () => undefined, index: due.push(call) }) },
    watch: (_question: unknown, observer: { changed: (answer: object) => void }) => {
      answer.changed = (text) => observer.changed({ text });
      return { [Symbol.dispose]: () => undefined };
    },
  } as unknown as Watches;
  const seen: string[] = [];
  const observer = { degraded: () => undefined, recovered: () => undefined };
  const set = new WatchSet(watches, observer, () => undefined);
  set.watchInstances("api", { path: "/health/connect/api", by: "index" }, (rows) => seen.push(...rows.map(healthOf)));
  for (const status of ["passing", "critical", "critical"]) answer.changed?.(JSON.stringify([row(status)]));
  expect([seen, due.length]).toEqual([["passing", "passing", "passing"], 1]);
  for (const call of due) call();
  answer.changed?.(JSON.stringify([row("critical")]));
  expect([seen.slice(3), due.length]).toEqual([["critical", "critical"], 1]);
});

test("a datacenter that does not answer has no instances after two seconds, unless it has answered before", async () => {
  const [timers, seen] = [new ManualTime(), [] as string[]];
  const watch: Watches["watch"] = ({ path }, observer) => {
    const answer = { text: JSON.stringify([row("passing")]), defaultPolicy: undefined };
    if (path === "near") timers.after(100, () => observer.changed(answer));
    return { [Symbol.dispose]: () => undefined };
  };
  const observer = { degraded: () => undefined, recovered: () => undefined };
  const set = new WatchSet({ timers, watch }, observer, () => undefined);
  for (const path of ["near", "away", "unwanted"])
    set.watchRemoteInstances(path, { path, by: "index" }, (rows) => seen.push(`${path} ${rows.length}`));
  set.keepOnly("unwanted", new Set());
  await timers.pass(2000);
  expect(seen).toEqual(["near 1", "away 0"]);
});
