import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, test } from "vitest";
import { assert, ok } from "#core/base";
import { containerPlugin, containerTask, readSettings } from "#core/drivers";
import { logIndexes, RotatingLog } from "#client/log";
import { LogCopy } from "./log-copy.ts";
import { capabilitiesOf, policyViolationOf } from "./policy.ts";
import type { LogMark } from "./records.ts";
import { parseReference } from "./reference.ts";

function policyInput(ofTask: object, ofNode: object = {}) {
  const config = readSettings("docker", containerTask, { image: "a", ...ofTask });
  const options = readSettings("docker", containerPlugin, { pids_limit: 10, ...ofNode });
  assert(config.ok && options.ok, "the settings of the test are valid");
  return { name: "docker", config: config.value, options: options.value } as const;
}

const privileged = { allow_privileged: true };

test.each<[object, object]>([
  [{ privileged: true }, privileged],
  [{ devices: ["/dev/sda"] }, privileged],
  [{ pid_mode: "host" }, privileged],
  [{ ipc_mode: "container:other" }, privileged],
  [{ uts_mode: "host" }, privileged],
  [{ userns_mode: "host" }, privileged],
  [{ cgroupns: "host" }, privileged],
  [{ network_mode: "container:other" }, privileged],
  [{ security_opt: ["seccomp=unconfined"] }, privileged],
  [{ logging: { config: { path: "/etc/passwd" } } }, privileged],
  [{ ulimit: { rtprio: "0:99" } }, privileged],
  [{ mac_address: "02:42:ac:11:00:02" }, privileged],
  [{ ulimit: { RLIMIT_NICE: "-1" } }, privileged],
  [{ cap_add: ["CAP_NET_RAW"] }, { allow_caps: ["net_raw"] }],
  [{ cap_add: ["all"] }, { allow_caps: ["ALL"] }],
  [{ runtime: "other" }, { allow_runtimes: ["other"] }],
  [{ logging: { type: "syslog" } }, { allow_logging_types: ["syslog"] }],
  [{ pids_limit: 11 }, { pids_limit: 11 }],
  [{ mounts: [{ target: "/a" }] }, { volumes: { enabled: true } }],
  [{ volume_driver: "nfs" }, { volumes: { enabled: true } }],
])("%j needs %j (CVE-2021-32575, CVE-2026-14891)", (config, options) => {
  expect(policyViolationOf(policyInput(config))).toContain(`see ${Object.keys(options)[0]}`);
  expect(policyViolationOf(policyInput(config, options))).toBeUndefined();
});

test("a CSI node plugin gets the devices of the node only with allow_privileged", () => {
  const mount = { hostPath: "/dev", taskPath: "/dev", isReadOnly: false, propagation: "private" } as const;
  const ofPlugin = [{ ...mount, isPrivileged: true }];
  expect(policyViolationOf(policyInput({}), ofPlugin)).toContain(
    "/dev is not allowed on this node; see allow_privileged",
  );
  expect(policyViolationOf(policyInput({}, privileged), ofPlugin)).toBeUndefined();
  expect(policyViolationOf(policyInput({}), [mount])).toBeUndefined();
});

test("a task may use the node's logging, but not redirect it", () => {
  const ofNode = { logging: { type: "syslog" } };
  const redirected = { logging: { config: { "syslog-address": "unix:///run/docker.sock" } } };
  expect(policyViolationOf(policyInput({}, ofNode))).toBeUndefined();
  expect(policyViolationOf(policyInput(redirected, ofNode))).toContain("see allow_logging_types");
});

test("a task gets only those default capabilities that the node allows and the task does not drop", () => {
  const granted = capabilitiesOf(policyInput({ cap_drop: ["kill"] }, { allow_caps: ["chown", "kill", "sys_admin"] }));
  expect(granted).toEqual({ CapAdd: ["CHOWN"], CapDrop: ["ALL"] });
});

test.each([
  ["redis", "redis:latest", "docker.io"],
  ["docker://team/app:7", "team/app:7", "docker.io"],
  ["Mirror/a", "Mirror/a:latest", "Mirror"],
  ["localhost:5000/a/b", "localhost:5000/a/b:latest", "localhost:5000"],
  ["example.com/a:1@sha256:0f", "example.com/a@sha256:0f", "example.com"],
])("the image %s is %s from %s", (image, full, registry) => {
  expect(parseReference(image)).toMatchObject({ value: { full, registry } });
});

test.each(["a/../../containers/b", "a?all=1", "oci-archive:/etc/image"])("%s is not an image", (image) => {
  expect(parseReference(image).ok).toBe(false);
});

/**
 * Copies several readings of a container's log into a task's log, each as a newly started agent would. Returns the
 * resulting log and the number of reported gaps. Each word is a message, and there are two messages per second.
 */
function copied(readings: readonly { readonly text: string; readonly firstSecond: number }[]) {
  const rules = {
    directory: mkdtempSync(join(tmpdir(), "drover-copy-")),
    prefix: "t",
    maxFiles: 99,
    maxFileSizeBytes: 16,
  };
  let mark: LogMark | undefined;
  let misses = 0;
  for (const { text, firstSecond } of readings) {
    const log = new RotatingLog(rules);
    const copy = new LogCopy(log, mark, { save: (next) => ok(void (mark = next)), missed: () => misses++ });
    copy.append(
      text.split(/(?<= )/).map((word, index) => ({ second: firstSecond + (index >> 1), bytes: Buffer.from(word) })),
    );
    log.close();
  }
  const text = logIndexes(rules.directory, "t")
    .map((index) => readFileSync(join(rules.directory, `t.${index}`), "utf8"))
    .join("");
  rmSync(rules.directory, { recursive: true });
  return { text, misses };
}

test("a log is complete and has no repeats, wherever its copying was interrupted", () => {
  const text = "one two two two three four five six seven";
  const property = fc.property(fc.array(fc.integer({ min: 1, max: text.length })), (cuts) => {
    const readings = [...cuts, text.length].map((cut) => ({ text: text.slice(0, cut), firstSecond: 1 }));
    expect(copied(readings)).toEqual({ text, misses: 0 });
  });
  fc.assert(property, { numRuns: 40 });
});

test("output that the daemon has discarded is reported, and nothing after it is skipped", () => {
  expect(
    copied([
      { text: "old ", firstSecond: 1 },
      { text: "new", firstSecond: 9 },
    ]),
  ).toEqual({ text: "old new", misses: 1 });
});
