import { expect, test } from "vitest";
import {
  Constraint,
  ConsulConnect,
  ConsulProxy,
  ConsulSidecarService,
  ConsulUpstream,
  type Job,
  NetworkResource,
  ParameterizedJobConfig,
  Service,
  ServiceCheck,
  Spread,
  type Task,
  type TaskGroup,
  Template,
  VolumeMount,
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
  const services = [empty(Service, { tags: names(2_000).map((name) => name.repeat(12)) })];
  expect(problems({ services, tasks: tasks(10) })).toBe("");
  expect(problems({ services, tasks: tasks(100) })).toContain("characters of services");
});

test("native services are refused if the servers could not store their tags", () => {
  const tags = names(2_000).map((name) => name.padEnd(70, "x"));
  expect(problems({ services: [empty(Service, { provider: "consul", tags })] })).toBe("");
  expect(problems({ services: [empty(Service, { provider: "nomad", tags })] })).toContain("characters of tags");
  const half = tags.slice(1_000);
  expect(problems({ services: [empty(Service, { provider: "nomad", tags: half, canaryTags: half })] })).toBe("");
});

const withTask = (task: Partial<Task>, count = 1) => ({
  tasks: names(count).map((name) => sampleTask({ ...task, name })),
});
const blocks = (count: number) => names(count).map(() => ({}));

test.each<[string, number, (size: number) => Partial<TaskGroup>]>([
  ['items in tasks["name0"].config.args', 10_000, (size) => withTask({ config: { args: names(size) } })],
  [
    'items in tasks["name0"].config.labels[0]',
    10_000,
    (size) => withTask({ config: { labels: [Object.fromEntries(names(size).entries())] } }),
  ],
  ['blocks in tasks["name0"].config.mount', 1024, (size) => withTask({ config: { mount: blocks(size) } })],
  ['characters in tasks["name0"].user', 131_072, (size) => withTask({ user: "x".repeat(size) })],
  ['characters in a key of tasks["name0"].env', 4096, (size) => withTask({ env: { ["x".repeat(size)]: "" } })],
  ["volume_mount blocks", 256, (size) => withTask({ volumeMounts: names(size).map(() => empty(VolumeMount)) })],
  [
    "checks",
    200,
    (size) => ({
      services: [empty(Service, { provider: "nomad", checks: names(size).map(() => empty(ServiceCheck)) })],
    }),
  ],
])("the number of %s is limited to %i", (what, most, groupOf) => {
  expect(problems(groupOf(most))).toBe("");
  expect(problems(groupOf(most + 1))).toContain(`at most ${most} ${what}`);
});

test("fields that are allowed one by one are also limited together", () => {
  expect(problems(withTask({ config: { mount: blocks(1000) } }, 6))).toContain("at most 5000 blocks");
  expect(problems(withTask({ config: { args: names(10_000) } }, 11))).toContain("at most 100000 values");
  expect(problems({ tasks: tasks(100) }, { meta: { a: "x".repeat(100_000) } })).toContain("characters of metadata");
});

test("the network settings, which every allocation repeats, are limited", () => {
  const withSearches = (count: number) => ({
    networks: [empty(NetworkResource, { dns: { servers: null, searches: names(count), options: null } })],
  });
  expect(problems(withSearches(100))).toBe("");
  expect(problems(withSearches(5000))).toContain("characters of network settings");
});

test("the text of a template may be long", () => {
  expect(problems(withTask({ templates: [empty(Template, { embeddedTmpl: "x".repeat(1e6) })] }))).toBe("");
});

test("the fields of the job itself are limited too, except for its data", () => {
  const constraints = names(1_025).map(() => empty(Constraint));
  expect(problems({}, { constraints })).toContain("Job may have at most 1024 blocks in constraints");
  expect(problems({}, { datacenters: ["*".repeat(20_000)] })).toContain("at most 16384 characters in datacenters");
  const data = { meta: { text: "x".repeat(200_000) }, payload: new Uint8Array(16_384) };
  expect(problems({}, { ...data, datacenters: names(1_000) })).toBe("");
});

test("the placement rules of a group are limited together with those of its job and tasks", () => {
  const rules = (count: number, fields = {}) => ({ constraints: names(count).map(() => empty(Constraint, fields)) });
  expect(problems(rules(512), rules(512))).toBe("");
  expect(problems({ tasks: [sampleTask(rules(513))] }, rules(512))).toContain("at most 1024 constraints");
  const long = rules(2, { rTarget: "1".repeat(100_000) });
  expect(problems(long, long)).toContain("at most 262144 characters");
  const distinct = rules(32, { operand: "distinct_property" });
  expect(problems({ spreads: [empty(Spread)] }, distinct)).toContain("at most 32 spreads");
  expect(problems({ spreads: [empty(Spread, { attribute: "x".repeat(5_000) })] })).toContain("at most 4096 characters");
});
