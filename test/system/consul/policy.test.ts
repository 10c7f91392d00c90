import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readAdmissionRules, RuleInput, violationsOf } from "#core/admission-rules";
import { orThrow } from "#core/base";
import { ConsulConnect, ConsulGateway, ConsulLinkedService, Namespace, Service, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { checkout } from "#test/support";

const guide = readFileSync(join(checkout, "docs/consul.md"), "utf8");
const policy = /```hcl\n# services.policy.hcl\n(.*?)```/s.exec(guide)?.[1] ?? "";
const requester = { kind: "token", name: "ada", roles: [], policies: [], isManagement: false };

function exitFor(name: string): Partial<Service> {
  const gateway = empty(ConsulGateway, { terminating: { services: [empty(ConsulLinkedService, { name })] } });
  return { name: "shop-exit", connect: empty(ConsulConnect, { gateway }) };
}

function violatedBy(group: TaskGroup): unknown[] {
  const job = sampleJob({ taskGroups: [group] });
  const change = { operation: "register", job, previous: job } as const;
  const input = new RuleInput(change, empty(Namespace, { name: "shop" }), requester);
  return violationsOf(orThrow(readAdmissionRules(policy, "services.policy.hcl")), input).map(({ rule }) => rule);
}

test.each([
  [{ name: "shop-web" }, []],
  [{ name: "shop-${NOMAD_JOB_ID}" }, []],
  [{ name: "vault" }, ["own-service-names"]],
  [{ name: "${meta.none}vault" }, ["own-service-names"]],
  [{ name: "shop-web", address: "127.0.0.1" }, ["no-service-address"]],
  [{ name: "shop-web", address: "${meta.loopback}" }, ["no-service-address"]],
])("the policy in docs/consul.md finds that the service %j violates %j", (service, expected) => {
  const services = [empty(Service, service)];
  for (const group of [sampleGroup({ services }), sampleGroup({ tasks: [sampleTask({ services })] })])
    expect(violatedBy(group)).toEqual(expected);
});

test.each([
  ["shop-db", []],
  ["vault", ["own-terminated-services"]],
  ["*", ["own-terminated-services"]],
])("the policy finds that a terminating gateway for %s violates %j", (name, expected) => {
  expect(violatedBy(sampleGroup({ services: [empty(Service, exitFor(name))] }))).toEqual(expected);
});
