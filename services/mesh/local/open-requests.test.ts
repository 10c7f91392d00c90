import { expect, test } from "vitest";
import { openIn } from "./open-requests.ts";

test.each([
  [
    "an idle HTTP connection",
    { "listener.upstream.api.downstream_cx_active": 1, "http.upstream.api.downstream_cx_active": 1 },
    0,
  ],
  [
    "an HTTP request",
    {
      "listener.upstream.api.downstream_cx_active": 1,
      "listener.upstream.api.worker_0.downstream_cx_active": 1,
      "http.upstream.api.downstream_cx_active": 1,
      "http.upstream.api.downstream_rq_active": 1,
    },
    1,
  ],
  ["a TCP connection", { "listener.upstream.db.downstream_cx_active": 1 }, 1],
  [
    "the admin interface",
    {
      "listener.admin.downstream_cx_active": 1,
      "listener.local_admin.downstream_cx_active": 1,
      "http.admin.downstream_cx_active": 1,
      "http.admin.downstream_rq_active": 1,
    },
    0,
  ],
  ["a request to a service called admin", { "http.upstream.admin.downstream_rq_active": 1 }, 1],
])("openIn counts the open requests and connections for %s", (_what, gauges, open) => {
  expect(openIn(new Map(Object.entries(gauges)))).toBe(open);
});
