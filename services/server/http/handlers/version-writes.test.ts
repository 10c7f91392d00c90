import { expect, test } from "vitest";
import { uncheckedCaller } from "#core/acl";
import { RegionsWorld } from "#test/rollouts";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { versionWrites } from "./version-writes.ts";

const regions = ["eu", "us"];

test.each([
  ["takes effect if the job is unchanged", false, "one"],
  ["does not replace a version that was submitted at the same time", true, "three"],
])("a revert in several regions that enforces its prior version %s", async (_, hasRival, expected) => {
  const world = new RegionsWorld(regions);
  for (const text of ["one", "two"]) {
    world.run("eu", { regions, text, update: {} });
    await world.pass(30);
  }
  const { store, services, part } = world.region("eu");
  const rollouts: Pick<HttpPorts["rollouts"], "submit"> = {
    async submit(request, vet) {
      if (hasRival) world.run("us", { regions, text: "three", update: {} });
      await world.pass(2);
      const answer = part.rollouts.submit(request, vet);
      await world.pass(30);
      return answer;
    },
  };
  const ports = { ...part, rollouts, jobs: services.jobs, region: "eu", state: { store: () => store } };
  const body = JSON.stringify({ JobID: "web", JobVersion: 0, EnforcePriorVersion: 1 });
  const request = { namespace: "default", params: { id: "web" }, caller: uncheckedCaller, query: () => "", body };
  await versionWrites["job.revert"](request as unknown as ApiRequest, ports as unknown as HttpPorts);
  expect(store.job("default", "web")?.taskGroups?.[0]?.tasks?.[0]?.config?.["args"]).toEqual([expected]);
});
