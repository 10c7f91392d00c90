import { expect, test } from "vitest";
import { parseQueryOptions, queryBool, routeOf } from "#core/api";

const named = (method: string, path: string) => {
  const route = routeOf(method, path);
  return route.kind === "endpoint" ? `${route.name} ${JSON.stringify(route.params)}` : route.kind;
};

test("an id may contain slashes and route suffixes such as /summary", () => {
  expect(named("GET", "/v1/job/batch/dispatch-1-2")).toBe('job.read {"id":"batch/dispatch-1-2"}');
  expect(named("GET", "/v1/job/a/allocations")).toBe('job.allocations {"id":"a"}');
  expect(named("GET", "/v1/job/a/summary/allocations")).toBe('job.allocations {"id":"a/summary"}');
  expect(named("GET", "/v1/job/ghost/horoscope")).toBe('job.read {"id":"ghost/horoscope"}');
});

test("an escaped slash in an id is never treated as a path separator", () => {
  expect(named("DELETE", "/v1/job/a%2Fallocations")).toBe('job.deregister {"id":"a/allocations"}');
  expect(named("GET", "/v1/job/a%2Fplan/allocations")).toBe('job.allocations {"id":"a/plan"}');
  expect(named("GET", "/v1/job/a%0Ab%25")).toBe('job.read {"id":"a\\nb%"}');
  expect(named("GET", "/v1%2Fjobs")).toBe("jobs.list {}");
});

test("a job id may contain a line break, even if the whole path is escaped", () => {
  expect(named("GET", "/v1%2Fjob%2Fa%0Ab%2Fsummary")).toBe('job.summary {"id":"a\\nb"}');
});

test("node pools are not mistaken for nodes", () => {
  expect(named("GET", "/v1/node/pools")).toBe("pools.list {}");
  expect(named("GET", "/v1/node/pool/allocations")).toBe('pool.read {"name":"allocations"}');
  expect(named("PUT", "/v1/node/pool/eligibility")).toBe('pool.put {"name":"eligibility"}');
});

test("a wrong method is told apart from an unknown path", () => {
  expect(named("PATCH", "/v1/job/a")).toBe("wrong-method");
  expect(named("DELETE", "/v1/jobs")).toBe("wrong-method");
  expect(named("GET", "/v1/jobs/")).toBe("unknown");
  expect(named("GET", "/v2/jobs")).toBe("unknown");
});

test("metrics and search are routed, but only for their own methods", () => {
  expect(named("GET", "/v1/metrics")).toBe("metrics.read {}");
  expect(named("PUT", "/v1/metrics")).toBe("wrong-method");
  expect(named("POST", "/v1/search")).toBe("search.prefix {}");
});

test("routes of other editions and of access control are recognised", () => {
  expect(named("POST", "/v1/acl/bootstrap")).toBe("acl.bootstrap {}");
  expect(named("GET", "/v1/recommendations")).toBe("enterprise");
  expect(named("GET", "/v1/acl/token/self")).toBe("acl.token.self {}");
});

test("no path makes the router throw", () => {
  for (const path of ["", "/", "//", "/v1/job/%", "/v1/job/\u0000", `/v1/job/${"a/".repeat(1000)}`])
    expect(() => routeOf("GET", path)).not.toThrow();
});

const options = (query: Record<string, string>) => parseQueryOptions((name) => query[name]);

test("common query parameters are parsed as Nomad parses them", () => {
  expect(options({ index: "7", wait: "1m30s", stale: "" })).toMatchObject({
    value: { minIndex: 7, waitMs: 90_000, allowStale: true },
  });
  expect(options({ wait: "10h" })).toMatchObject({ value: { waitMs: 300_000 } });
  expect(options({ wait: "soon" })).toMatchObject({ failure: { code: "bad_request", message: "Invalid wait time" } });
  expect(options({ index: "-1" })).toMatchObject({ failure: { message: "Invalid index" } });
  expect(options({ per_page: "many" })).toMatchObject({
    failure: { message: "Expect a number for `per_page` query string parameter" },
  });
  expect(queryBool((name) => ({ meta: "yes please" })[name], "meta")).toMatchObject({
    failure: {
      code: "invalid",
      message:
        'Failed to parse value of "meta" (yes please) as a bool: strconv.ParseBool: parsing "yes please": invalid syntax',
    },
  });
});
