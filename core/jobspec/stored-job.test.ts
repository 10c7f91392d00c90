import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { Job } from "#core/model";
import { jsonReader } from "#core/wire";
import { storedJob } from "./stored-job.ts";

test.each([
  ["${JOB}-${TASKGROUP}-${TASK}-db", "shop-cache-redis-db"],
  ["${BASE}", "shop-cache-redis"],
  ["${JOB}-${NOMAD_DC}", "shop-${NOMAD_DC}"],
])("the service name %s is stored as %s", (written, name) => {
  const Tasks = [{ Name: "redis", Services: [{ Name: written, Checks: [{}] }] }];
  const draft = orThrow(jsonReader(Job, "draft")({ ID: "shop", TaskGroups: [{ Name: "cache", Tasks }] }));
  const services = storedJob(draft, { newId: () => "" }).taskGroups?.[0]?.tasks?.[0]?.services;
  expect(services).toMatchObject([{ name, checks: [{ name: `service: "${name}" check` }] }]);
});
