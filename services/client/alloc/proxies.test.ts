import { expect, test, vi } from "vitest";
import { ManualTime } from "#test/clients";
import { AllocProxies } from "./proxies.ts";

test("the control plane of a proxy stays open until the next run has its own, or the task is over", () => {
  const proxies = new AllocProxies(new ManualTime(), { changed: vi.fn(), note: vi.fn() }, false);
  const over = new AbortController();
  const closed: string[] = [];
  const add = (name: string) =>
    proxies.add("envoy", { [Symbol.dispose]: () => closed.push(name) } as never, over.signal);
  add("first")[Symbol.dispose]();
  expect(closed).toEqual([]);
  add("second")[Symbol.dispose]();
  expect(closed).toEqual(["first"]);
  over.abort();
  expect(closed).toEqual(["first", "second"]);
  add("late")[Symbol.dispose]();
  expect(closed).toEqual(["first", "second", "late"]);
});
