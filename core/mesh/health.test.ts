import { expect, test } from "vitest";
import { type HealthCheck, healthOf, type HealthRow, isAgentRestarted, PROXY_WELL, untilReported } from "./mod.ts";

const OWN = "drover-mesh:api-1-sidecar-proxy";

function row(id: string, checkId: string, status: string, output = ""): HealthRow {
  return {
    Node: { Node: "one", Address: "127.0.0.1", Datacenter: "dc1" },
    Service: { ID: id, Service: "api-sidecar-proxy", Address: "", Port: 21_000 },
    Checks: [{ CheckID: checkId, Status: status, Output: output }],
  };
}

const well = row("api-1", OWN, "passing", PROXY_WELL);

test.each(["", PROXY_WELL, `TTL expired (last output before timeout follows): ${PROXY_WELL}`])(
  "a proxy that was healthy before and could not report (output %j) still counts as healthy",
  (output) => {
    const [kept] = untilReported([well], [row("api-1", OWN, "critical", output)]);
    expect(kept?.Checks[0]?.Status).toBe("passing");
  },
);

test.each([
  [
    "a proxy that reports why it is unhealthy",
    [well],
    row("api-1", OWN, "critical", "Envoy has not accepted its listener yet"),
  ],
  ["a proxy that was unhealthy before", [row("api-1", OWN, "critical")], row("api-1", OWN, "critical")],
  [
    "a proxy that reported why it was unhealthy before",
    [row("api-1", OWN, "critical", "Envoy has not accepted its listener yet")],
    row(
      "api-1",
      OWN,
      "critical",
      "TTL expired (last output before timeout follows): Envoy has not accepted its listener",
    ),
  ],
  ["a proxy that did not exist before", [], row("api-1", OWN, "critical")],
  ["a proxy whose service is unhealthy", [well], row("api-1", `${OWN}:alias`, "critical")],
  ["a proxy whose machine has failed", [well], row("api-1", "serfHealth", "critical")],
] as const)("%s does not count as healthy", (_who, before, now) => {
  expect(untilReported(before, [now])).toEqual([now]);
});

const ttl: HealthCheck = { CheckID: "drover-mesh:web-1-sidecar-proxy", Status: "passing", Output: "fine", Type: "ttl" };
const alias: HealthCheck = { CheckID: `${ttl.CheckID}:alias`, Status: "critical", Output: "", Type: "" };
const rowOf = (...checks: readonly HealthCheck[]): HealthRow => ({
  Node: { Node: "one", Address: "127.0.0.1", Datacenter: "dc1" },
  Service: { ID: "web-1-sidecar-proxy", Service: "web-sidecar-proxy", Address: "", Port: 21000 },
  Checks: checks,
});

test("a critical alias check that gives no reason is ignored, because it has not run since the agent restarted", () => {
  for (const output of ["", "No checks found.", "All checks passing."])
    expect(healthOf(rowOf(ttl, { ...alias, Output: output }))).toBe("passing");
  expect(healthOf(rowOf(ttl, { ...alias, CheckID: "service:web:2", Type: "alias" }))).toBe("passing");
});

test("an agent restart is detected when a passing check turns critical but keeps its healthy output", () => {
  const unheard = row("api-1", OWN, "critical", PROXY_WELL);
  expect(isAgentRestarted([well], [unheard])).toBe(true);
  expect(isAgentRestarted([unheard], [unheard])).toBe(false);
  expect(isAgentRestarted([], [unheard])).toBe(false);
  expect(isAgentRestarted([well], [row("api-1", OWN, "critical", "Envoy has not accepted its listener")])).toBe(false);
});

test("an alias check that is critical with a reason makes an instance critical, and so does any other check", () => {
  expect(healthOf(rowOf(ttl, { ...alias, Output: "Service web has critical check" }))).toBe("critical");
  expect(healthOf(rowOf({ ...ttl, Status: "critical", Output: "" }, alias))).toBe("critical");
  expect(healthOf(rowOf({ CheckID: "service:web:2", Status: "critical", Output: "", Type: "http" }))).toBe("critical");
});
