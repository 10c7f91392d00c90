import { expect, test } from "vitest";
import {
  ConsulConnect,
  ConsulProxy,
  ConsulSidecarService,
  ConsulUpstream,
  type Job,
  ParameterizedJobConfig,
  Service,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { sizeProblems } from "./validate-size.ts";

const names = (length: number): string[] => Array.from({ length }, (_, index) => `name${index}`);
const tasks = (count: number) => names(count).map((name) => sampleTask({ name }));
const problems = (group: Partial<TaskGroup>, job: Partial<Job> = {}): string =>
  sizeProblems(sampleJob({ ...job, taskGroups: [sampleGroup(group)] })).join("\n");

test("a group may have 128 tasks, but not 129", () => {
  expect(problems({ tasks: tasks(128) })).toBe("");
  expect(problems({ tasks: tasks(129) })).toContain("at most 128 tasks, but has 129");
});

test("the metadata that a dispatch may add counts towards the variables of a task", () => {
  const meta = Object.fromEntries(names(4_000).map((name) => [name, ""]));
  const parameterizedJob = empty(ParameterizedJobConfig, { metaRequired: names(1_001) });
  expect(problems({ meta })).toBe("");
  expect(problems({ meta }, { parameterizedJob })).toContain("at most 10000 environment variables");
});

test("the product of tasks and upstreams is limited", () => {
  const proxy = empty(ConsulProxy, { upstreams: names(100).map(() => empty(ConsulUpstream)) });
  const connect = empty(ConsulConnect, { sidecarService: empty(ConsulSidecarService, { proxy }) });
  const services = [empty(Service, { connect })];
  expect(problems({ services, tasks: tasks(50) })).toBe("");
  expect(problems({ services, tasks: tasks(51) })).toContain("51 tasks and 100 upstreams");
});

test("large services are refused only in a group with many tasks", () => {
  const services = [empty(Service, { tags: names(20_000) })];
  expect(problems({ services, tasks: tasks(10) })).toBe("");
  expect(problems({ services, tasks: tasks(100) })).toContain("characters of services");
});
