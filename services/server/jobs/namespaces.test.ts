import { expect, test } from "vitest";
import { Namespace, NamespaceCapabilities, NamespaceNodePoolConfiguration, NetworkResource } from "#core/model";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { refuseForbidden } from "./namespace-rules.ts";
import { namespacesIn } from "./namespaces.ts";

test("the default namespace exists even if it was never created", () => {
  const store = new Store();
  expect(namespacesIn(store, "").map(({ name }) => name)).toEqual(["default"]);
  for (const name of ["web", "alpha"]) store.putNamespace(empty(Namespace, { name }));
  expect(namespacesIn(store, "").map(({ name }) => name)).toEqual(["alpha", "default", "web"]);
  expect(namespacesIn(store, "w").map(({ name }) => name)).toEqual(["web"]);
});

test("a job may use only what its namespace allows", () => {
  const refusal = (capabilities: Partial<NamespaceCapabilities>): string | undefined => {
    const networks = [empty(NetworkResource, { mode: "bridge" })];
    const job = sampleJob({ namespace: "web", taskGroups: [sampleGroup({ networks })] });
    const namespace = empty(Namespace, { name: "web", capabilities: empty(NamespaceCapabilities, capabilities) });
    const refused = refuseForbidden(namespace, job);
    return refused && !refused.ok ? refused.failure.message : undefined;
  };
  expect(refusal({})).toBeUndefined();
  expect(refusal({ enabledTaskDrivers: ["raw_exec"], disabledNetworkModes: ["host"] })).toBeUndefined();
  expect(refusal({ disabledTaskDrivers: ["raw_exec"] })).toBe(
    '1 error occurred:\n\t* used task driver "raw_exec" is not allowed in namespace "web"\n\n',
  );
  expect(refusal({ enabledTaskDrivers: ["docker"], enabledNetworkModes: ["host"] })).toContain("2 errors occurred:");
});

test("a job cannot reach the network of the host by leaving out its network block or through its driver", () => {
  const namespace = empty(Namespace, {
    capabilities: empty(NamespaceCapabilities, { disabledNetworkModes: ["host"] }),
  });
  const tasks = [sampleTask({ driver: "docker", config: { network_mode: "${meta.mode}" } })];
  for (const group of [sampleGroup(), sampleGroup({ tasks, networks: [empty(NetworkResource, { mode: "bridge" })] })])
    expect(refuseForbidden(namespace, sampleJob({ taskGroups: [group] }))).toMatchObject({
      failure: { message: expect.stringContaining('network mode "host"') },
    });
});

test.each([
  [{ default: "arm" }, ["all", "arm", "default", "gpu-1"]],
  [{ default: "arm", allowed: [] }, ["arm"]],
  [{ allowed: ["a*"] }, ["arm", "default"]],
  [{ denied: ["gpu-*"] }, ["arm", "default"]],
])("the node pool configuration %j allows %j", (rules, expected) => {
  const namespace = empty(Namespace, { nodePoolConfiguration: empty(NamespaceNodePoolConfiguration, rules) });
  const pools = ["all", "arm", "default", "gpu-1"];
  expect(pools.filter((nodePool) => !refuseForbidden(namespace, sampleJob({ nodePool })))).toEqual(expected);
});
