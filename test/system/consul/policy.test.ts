import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readAdmissionRules, RuleInput, violationsOf } from "#core/admission-rules";
import { orThrow } from "#core/base";
import { Namespace, Service } from "#core/model";
import { empty } from "#core/schema";
import { checkout, sampleGroup, sampleJob, sampleTask } from "#test/support";

const guide = readFileSync(join(checkout, "docs/consul.md"), "utf8");
const policy = /```hcl\n# services.policy.hcl\n(.*?)```/s.exec(guide)?.[1] ?? "";
const requester = { kind: "token", name: "ada", roles: [], policies: [], isManagement: false };

test.each([
  [{ name: "shop-web" }, []],
  [{ name: "shop-${NOMAD_JOB_ID}" }, []],
  [{ name: "vault" }, ["own-service-names"]],
  [{ name: "${meta.none}vault" }, ["own-service-names"]],
  [{ name: "shop-web", address: "127.0.0.1" }, ["no-service-address"]],
  [{ name: "shop-web", address: "${meta.loopback}" }, ["no-service-address"]],
])("the policy in docs/consul.md finds that the service %j violates %j", (service, expected) => {
  const services = [empty(Service, service)];
  const rules = orThrow(readAdmissionRules(policy, "services.policy.hcl"));
  for (const group of [sampleGroup({ services }), sampleGroup({ tasks: [sampleTask({ services })] })]) {
    const job = sampleJob({ taskGroups: [group] });
    const input = new RuleInput(
      { operation: "register", job, previous: job },
      empty(Namespace, { name: "shop" }),
      requester,
    );
    expect(violationsOf(rules, input).map(({ rule }) => rule)).toEqual(expected);
  }
});
