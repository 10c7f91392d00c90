import { expect, test } from "vitest";
import { AllocDeploymentStatus, Allocation } from "#core/model";
import { empty } from "#core/schema";
import { knownHealth } from "./known-health.ts";

const status = (healthy: boolean | null) => empty(AllocDeploymentStatus, { healthy });
const allocation = (deploymentId: string, deploymentStatus: AllocDeploymentStatus | null) =>
  empty(Allocation, { deploymentId, deploymentStatus });

test("the servers' verdict on health wins, and the node's own applies until they have one", () => {
  const here = allocation("a", status(true));
  expect(knownHealth(here, allocation("a", status(false)), 5)?.healthy).toBe(false);
  expect(knownHealth(here, allocation("a", status(null)), 5)?.healthy).toBe(true);
  expect(knownHealth(here, allocation("b", null), 5)?.healthy).toBe(true);
});

test("the health is judged again from now on if another rollout has reset it", () => {
  expect(knownHealth(allocation("a", status(true)), allocation("b", status(null)), 5)).toMatchObject({
    healthy: null,
    timestampMs: 5,
  });
});
