import { expect, test } from "vitest";
import { examplePolicy, type Violation, violationText, withPlaces } from "#core/admission";
import { readAdmissionRules, RuleInput, violationsOf } from "#core/admission-rules";
import { orThrow } from "#core/base";
import { parseJobFile, validateJob } from "#core/jobspec";
import { type Job, Namespace, type Task } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";

const image = "registry.example.com/web:1";
const requester = { kind: "token", name: "ada", roles: ["release"], policies: [], isManagement: false };
const prod = empty(Namespace, { name: "prod", meta: { tier: "1" } });
const rule = (condition: string, more = "") =>
  `rule "r" { each = "task" require = ${JSON.stringify(condition)} message = "No." ${more} }`;

function jobWith(task: Partial<Task>): Job {
  return {
    ...sampleJob(),
    taskGroups: [{ ...sampleGroup(), tasks: [{ ...sampleTask(), driver: "docker", config: { image }, ...task }] }],
  };
}

function violations(text: string, task: Partial<Task> = {}): Violation[] {
  const change = { operation: "register", job: jobWith(task), previous: jobWith({ user: "old" }) } as const;
  return violationsOf(orThrow(readAdmissionRules(text, "p.hcl")), new RuleInput(change, prod, requester));
}

test("the example policy allows interpolation in settings that no rule reads", () => {
  expect(violations(examplePolicy, { config: { image, args: ["${NOMAD_PORT_http}"], privileged: "false" } })).toEqual(
    [],
  );
});

test.each([
  ["our-registry", { image: "registry.example.com.evil.example/web" }],
  ["our-registry", { image: "${IMAGE}" }],
  ["our-registry", { image: [image] }],
  ["our-registry", { load: "other.tar" }],
  ["our-registry", { "ima${meta.none}ge": "evil.example/web" }],
  ["not-privileged", { privileged: true }],
  ["not-privileged", { privileged: "true" }],
  ["not-privileged", { privileged: 1 }],
  ["not-privileged", { privileged: "${NOMAD_META_on}" }],
  ["not-privileged", { "${KEY}": true }],
  ["not-privileged", { Privileged: true }],
  ["isolated", { cap_add: ["sys_admin"] }],
  ["isolated", { pid_mode: "ho${meta.none}st" }],
  ["isolated", { mounts: { type: "bind", source: "/", target: "/host" } }],
])("the example's rule %s cannot be evaded with %j", (name, config) => {
  for (const driver of ["docker", "podman"])
    expect(violations(examplePolicy, { driver, config: { image, ...config } }).map((each) => each.rule)).toContain(
      name,
    );
});

test("the example cannot be evaded with another driver", () => {
  expect(violations(examplePolicy, { driver: "raw_exec" })).toMatchObject([{ rule: "containers-only" }]);
});

const ownImage = `sidecar_task {\nconfig { image = "${image}" }\n}`;
const transparent = (uid: string) => `proxy {\ntransparent_proxy { uid = "${uid}" }\n}`;

test.each([
  ["task.Config.network_mode == 'host'", "host", "", ownImage],
  ["task.Config.network_mode == 'host'", "host", "", ""],
  ["task.Config.network_mode == ''", "bridge", "", ownImage],
  ["task.User == '0:65534' && task.Driver == 'docker'", "bridge", transparent("0"), ""],
  ["task.User == ''", "bridge", transparent(""), ""],
  ["task.User == '' && task.Env.ENVOY_UID == '0'", "bridge", transparent("0"), ownImage],
  ["task.User == '0:65534'", "bridge", transparent("0"), 'sidecar_task { driver = "envoy" }'],
])("a rule sees that %s for a proxy in %s mode with %j and %j", (condition, mode, proxy, sidecarTask) => {
  const service = `service {\nname = "web"\nport = "80"\nconnect {\nsidecar_service {\n${proxy}\n}\n${sidecarTask}\n}\n}`;
  const group = `group "g" {\nnetwork { mode = "${mode}" }\n${service}\ntask "t" { driver = "exec" }\n}`;
  const { job } = validateJob(parseJobFile(`job "j" {\n${group}\n}`).job!, { newId: () => "id" });
  const input = new RuleInput({ operation: "register", job, previous: undefined }, prod, requester);
  const rules = orThrow(readAdmissionRules(rule(`!(${condition})`, `when = "task.Name != 't'"`), "p.hcl"));
  expect(violationsOf(rules, input)).toMatchObject([{ task: "connect-proxy-web", message: "No." }]);
});

test.each<[string, Partial<Task>]>([
  ["task.User != 'root'", { user: "ro${meta.none}ot" }],
  ["!has(task.Env.LD_PRELOAD)", { env: { "LD_${meta.none}PRELOAD": "x" } }],
  ["!('LD_PRELOAD' in task.Env)", { env: { "${X}": "x" } }],
  ["task.Env != {'A': 'bad'}", { env: { A: "${X}" } }],
  ["{'A': 'bad'} != task.Env", { env: { A: "${X}" } }],
  ["!('all' in task.Config.cap_add)", { config: { image, cap_add: ["${X}"] } }],
  ["!task.Config.mount.exists(m, m.source == '/')", { config: { image, mount: [{ source: "${X}", target: "/a" }] } }],
  ["job.TaskGroups.all(g, g.Tasks.filter(t, t.User == 'root') == [])", { user: "${X}" }],
  ["!has(task.Config.privileged)", { driver: "plugin", config: { "${X}": true } }],
])("%s fails for a value that the node interpolates, unless the rule allows that", (condition, task) => {
  expect(violations(rule(condition), task)[0]?.message).toContain("only the node knows");
  expect(violations(rule(condition, "allow_interpolation = true"), task)).toEqual([]);
});

test.each([
  "'release' in caller.Roles && !caller.Management && ns.Meta.tier == '1' && operation == 'register'",
  "previous.TaskGroups[0].Tasks[0].User == 'old' && diff.TaskGroups[0].Tasks[0].Fields[0].Name == 'User'",
  "[{'own': 1}].all(job, job.own == 1)",
  "group.Count * task.Resources.MemoryMB > 0 && type(job.Priority) == int",
  "task.Artifacts == [] && task.Meta == {} && task.Vault == null && size(job.Payload) == 0",
  "task.Config.image.split(':')[1].matches('^[0-9]+$') && strings.quote('a') != 'a'",
])("a rule sees that %s", (condition) => {
  expect(violations(rule(condition))).toEqual([]);
  expect(violations(rule(`!(${condition})`))).toMatchObject([{ message: "No." }]);
});

test.each([
  rule("job.Meta.missing == 1"),
  rule("1 / 0 == 1"),
  rule("'true'"),
  rule("true", 'when = "job.Meta.missing"'),
])("%s counts as violated", (text) => {
  expect(violations(text)[0]?.message).toContain("could not be evaluated");
});

test.each([
  [rule("job.priority <= 50"), 'job has no field "priority". Did you mean "Priority"?'],
  [rule("!has(task.Resources.Weight)"), 'task.Resources has no field "Weight". Its fields are'],
  [rule("1 +"), "column 3 of the condition"],
  [rule("!has(tsk.User)"), 'no variable "tsk"'],
  [rule("task.User.beginsWith('a')"), 'no function "beginsWith"'],
  [rule("false", 'require = "true"'), "only once"],
  [rule("true", 'wen = "true"'), 'Did you mean "when"'],
  ['rule "r" { require = "task.User == 1" message = "No." }', 'no variable "task"'],
  ['\nrule "r" { message = "No." }', "p.hcl line 2"],
  ["", "has no rule block"],
])("%j is refused", (text, message) => {
  expect(() => violations(text)).toThrow(message);
});

test("the group, task and block are parsed from a violation's text, whatever characters the names contain", () => {
  const part = { group: 'a", task "b": \n', task: "c\\", block: "config.image" };
  const line = violationText({ rule: "r", message: 'See rule "s": no.', ...part });
  expect(withPlaces(`\t* ${line}`, JSON.stringify)).toBe(`\t* ${JSON.stringify(part)}: ${line}`);
});
