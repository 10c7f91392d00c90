import { expect, test } from "vitest";
import type { Secret } from "#core/base";
import { failure } from "#core/base";
import type { ConsulCluster } from "./cluster.ts";
import { TaskWatch } from "./task-watch.ts";

const ignore = (): void => undefined;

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

test.each([
  [true, false, true],
  [true, true, false],
  [false, false, false],
])(
  "with hasAcls %j and lendsAgentToken %j, a task without a token is reported as anonymous: %j",
  async (hasAcls, lendsAgentToken, expected) => {
    const logins = {
      request: () => ({ login: {} }),
      sharedToken: ignore,
      listen: () => ({ [Symbol.dispose]: ignore }),
    };
    const cluster = { logins, api: { watch: ignore }, facts: { hasAcls }, settings: { lendsAgentToken } };
    const said = new Promise((anonymous) => {
      const workload = { allocId: "a", task: "main", service: "" };
      const question = { workload, namespace: "", query: { path: "/kv/a", by: "index" } } as const;
      const observer = { changed: ignore, recovered: ignore, degraded: ignore, anonymous };
      void new TaskWatch(cluster as unknown as ConsulCluster, question, observer);
    });
    expect(await said).toBe(expected);
  },
);

test("a proxy never borrows the token of the agent", async () => {
  const access = await new Promise<{ token?: Secret }>((resolve) => {
    const logins = { request: () => ({ login: {} }), sharedToken: ignore, listen: () => ({}) };
    const api = { watch: (_query: unknown, given: object) => resolve(given) };
    const cluster = { logins, api, settings: { lendsAgentToken: true } };
    const workload = { allocId: "a", task: "", service: "web" };
    const question = { workload, namespace: "", query: { path: "/leaf", by: "index" }, mayBorrowToken: false } as const;
    const observer = { changed: ignore, recovered: ignore, degraded: ignore };
    void new TaskWatch(cluster as unknown as ConsulCluster, question, observer);
  });
  expect(access.token?.reveal("authenticate")).toBe("");
});
