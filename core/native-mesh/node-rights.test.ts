import { expect, test } from "vitest";
import { ConsulConnect, Service } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { NodeRights } from "./node-rights.ts";

test.each([
  ["${NOMAD_JOB_NAME}", "web", "shop"],
  ["db-${NOMAD_ALLOC_INDEX}", "db-0", "db-main"],
  ["db-${meta.rack}", "db-r1", "shop"],
])("the node of the service %s may act as %s, but not as %s", (name, own, other) => {
  const services = [empty(Service, { name, provider: "nomad", connect: empty(ConsulConnect) })];
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ count: 1, services })] })]);
  book.run();
  const rights = new NodeRights(book.store, sampleNode(1).id);
  expect([own, other].map((each) => rights.mayActAs("default", each))).toEqual([true, false]);
});
