import { assert, describe, expect, test } from "vitest";
import { diagnosticLine } from "#core/hcl";
import { Job, type JobDraft } from "#core/model";
import { encodeJson } from "#core/wire";
import { canonicalise, parseJobFile, readApiJob, serverForm, validateJob } from "./mod.ts";

const options = { newId: () => "id" };

/** Lines to add to a minimal job. */
type Parts = Partial<Record<"job" | "group" | "task", string>>;

function draft({ job = "", group = "", task = "" }: Parts): JobDraft {
  const parsed = parseJobFile(
    `job "j" {\n${job}\ngroup "g" {\n${group}\ntask "t" {\ndriver = "exec"\n${task}\n}\n}\n}`,
  );
  assert(parsed.job, parsed.diagnostics.map(diagnosticLine).join("\n"));
  return parsed.job;
}

const block = (head: string, ...lines: string[]): string => `${head} {\n${lines.join("\n")}\n}\n`;
const storedGroup = (parts: Parts) => serverForm(draft(parts), options).taskGroups?.[0];
const errors = (parts: Parts): string => validateJob(draft(parts), options).errorText;

describe("the stored form", () => {
  test("replaces a kill timeout of zero and a priority of zero with the defaults", () => {
    expect(storedGroup({ task: 'kill_timeout = "0s"' })?.tasks?.[0]?.killTimeoutNs).toBe(5e9);
    expect(serverForm(draft({ job: "priority = 0" }), options).priority).toBe(50);
  });

  test.each(["group", "task"])("has a constraint for the Consul partition of a %s", (level) => {
    expect(storedGroup({ [level]: 'consul { partition = "p" }' })?.constraints).toEqual([
      { lTarget: "${attr.consul.partition}", operand: "=", rTarget: "p" },
    ]);
  });

  test("has the change signal of an identity in upper case, and no constraint for that signal", () => {
    const signal = ['change_mode = "signal"', 'change_signal = "sighup"'];
    const group = storedGroup({ task: block("identity", ...signal) + block("identity", 'name = "a"', ...signal) });
    expect(group?.tasks?.[0]).toMatchObject({
      identity: { changeSignal: "SIGHUP" },
      identities: [{ changeSignal: "SIGHUP" }],
    });
    expect(group?.constraints?.map(({ lTarget }) => lTarget)).toEqual(["${attr.nomad.version}"]);
  });

  test("has null for empty maps", () => {
    const task = block("meta") + block("service", "meta {}", "canary_meta {}") + block('secret "s"', "config {}");
    const tasks = [{ meta: null, services: [{ meta: null, canaryMeta: null }], secrets: [{ config: null }] }];
    expect(serverForm(draft({ job: "meta {}", group: "meta {}", task }), options)).toMatchObject({
      meta: null,
      taskGroups: [{ meta: null, tasks }],
    });
  });

  test("of a sidecar task stays the same when it is registered again", () => {
    const connect = block("connect", "sidecar_service {}", block("sidecar_task", "resources { disk = 5 }"));
    const stored = serverForm(
      draft({ group: block("network", 'mode = "bridge"') + block("service", connect) }),
      options,
    );
    const sent = readApiJob(encodeJson(Job, stored));
    expect(sent.ok && serverForm(sent.value, options)).toEqual(stored);
  });
});

test("a job of an unknown type restarts like a batch job and is not rescheduled", () => {
  expect(canonicalise(draft({ job: 'type = "daemon"' })).taskGroups?.[0]).toMatchObject({
    restartPolicy: { attempts: 3, intervalNs: 24 * 3600e9 },
    reschedulePolicy: { attempts: 0, delayNs: 0, unlimited: false },
  });
});

test('in a JSON file, "//" is a key in meta and a comment in the job', () => {
  expect(parseJobFile('{"job": {"j": {"//": "a comment", "meta": {"//": 1}}}}').job?.meta).toEqual({ "//": "1" });
});

describe("validation refuses", () => {
  const network = (label: string): string => block("network", `port "${label}" {}`);

  test.each([
    ["an affinity", block("affinity", 'attribute = "a"', 'value = "b"')],
    ["a scaling", block('scaling "cpu"')],
  ])("%s block in a task of a system job", (name, task) => {
    expect(errors({ job: 'type = "system"', task })).toContain(`System jobs may not have ${name} block`);
    expect(errors({ task })).toBe("");
  });

  test.each([
    ["group", "nomad"],
    ["group", "consul"],
    ["task", "nomad"],
    ["task", "consul"],
  ])("a check with an unknown port in a %s with the provider %s", (level, provider) => {
    const check = block("check", 'type = "tcp"', 'port = "admin"', 'interval = "5s"', 'timeout = "1s"');
    const service = block("service", `provider = "${provider}"`, check);
    const withPort = (label: string): Parts =>
      level === "group" ? { group: network(label) + service } : { group: network(label), task: service };
    expect(errors(withPort("http"))).toMatch(/port label "admin" referenced by .* does not exist/);
    expect(errors(withPort("admin"))).toBe("");
  });

  test("a port label of a task that repeats one of the group", () => {
    const task = block("resources", network("http"));
    expect(errors({ group: network("http"), task })).toContain("Port label http already in use");
    expect(errors({ group: network("admin"), task })).toBe("");
  });

  test("an arbitrary service kind", () => {
    expect(errors({ group: 'service { kind = "x" }' })).toContain("Service kind must be");
    expect(errors({ group: 'service { kind = "api-gateway" }' })).toBe("");
  });

  test("a checksum of the form file:… that does not name a URL", () => {
    const artifact = (checksum: string): Parts => ({
      task: block("artifact", 'source = "https://example.com/a"', `options { checksum = "${checksum}" }`),
    });
    expect(errors(artifact("file:x"))).toContain('an http or https URL; got "file:x"');
    expect(errors(artifact("file:https://example.com/SUMS"))).toBe("");
  });

  test.each(["single-node-reader-only", "single-node-writer"])("several readers of a %s CSI volume", (mode) => {
    const volume = ['type = "csi"', 'source = "v"', "read_only = true", 'attachment_mode = "file-system"'];
    const readers = (count: number, access: string): Parts => ({
      group: `count = ${count}\n${block('volume "v"', ...volume, `access_mode = "${access}"`)}`,
    });
    expect(errors(readers(2, mode))).toContain("allows only one reader or writer");
    expect([errors(readers(1, mode)), errors(readers(2, "multi-node-single-writer"))]).toEqual(["", ""]);
  });

  test("two blocks that name one CSI volume and disagree", () => {
    const modes = ['access_mode = "multi-node-multi-writer"', 'attachment_mode = "file-system"'];
    const both = (source: string, second: string, first = ""): string =>
      errors({
        group:
          block('volume "a"', 'type = "csi"', 'source = "v"', ...modes, first) +
          block('volume "b"', 'type = "csi"', `source = "${source}"`, ...modes, second),
      });
    const refusal = 'volume "a" names the same CSI volume';
    expect(both("v", "read_only = true")).toContain(refusal);
    expect(both("v", 'mount_options { fs_type = "xfs" }')).toContain(refusal);
    expect(both("v[0]", "read_only = true", "per_alloc = true")).toContain(refusal);
    expect([both("v", ""), both("w", "read_only = true"), both("v", "read_only = true", "per_alloc = true")]).toEqual([
      "",
      "",
      "",
    ]);
  });

  test("an affinity weight that would overflow", () => {
    expect(() => draft({ job: "affinity { weight = 300 }" })).toThrow("between -128 and 127");
  });
});
