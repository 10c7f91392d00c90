import { expect, test } from "vitest";
import { failure } from "#core/base";
import type { ConsulCluster } from "./cluster.ts";
import { TaskWatch } from "./task-watch.ts";

test("a watch reports a refused login that follows an outage, and each reason only once", () => {
  const listeners: (() => void)[] = [];
  const session = { failure: failure("unavailable", "Consul does not answer") };
  const logins = { request: () => session, listen: (listener: () => void) => void listeners.push(listener) };
  const reasons: string[] = [];
  const watch = new TaskWatch(
    { logins } as unknown as ConsulCluster,
    { workload: { allocId: "a", task: "main", service: "" }, namespace: "", query: { path: "/kv/a", by: "index" } },
    { changed: () => undefined, recovered: () => undefined, degraded: ({ message }) => void reasons.push(message) },
  );
  for (const next of [session.failure, session.failure, failure("denied", "cannot log in")]) {
    session.failure = next;
    for (const listener of listeners) listener();
  }
  watch[Symbol.dispose]();
  expect(reasons).toEqual(["Consul does not answer", "cannot log in"]);
});
