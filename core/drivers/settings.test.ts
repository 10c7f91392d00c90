import { expect, test } from "vitest";
import { containerTask, readSettings, refuseTaskSettings } from "#core/drivers";

const read = (config: object) => readSettings("docker", containerTask, { image: "a", ...config });

test.each([
  [{ image_pull_timeout: "1m30s" }, { image_pull_timeout: 90_000 }],
  [
    { init: "true", pids_limit: "12", shm_size: "2m" },
    { init: true, pids_limit: 12, shm_size: 2 ** 21 },
  ],
  [
    { labels: [{ a: 1 }, { b: "2" }], sysctl: { c: "3" } },
    { labels: { a: "1", b: "2" }, sysctl: { c: "3" } },
  ],
  [
    { auth: [{ username: "u" }], args: null },
    { auth: { username: "u", password: "" }, args: [] },
  ],
  [{ devices: ["/dev/a:/dev/b"] }, { devices: [{ host_path: "/dev/a", container_path: "/dev/b" }] }],
])("%j is converted", (config, value) => {
  expect(read(config)).toMatchObject({ value });
});

test.each([
  [{ image_pull_timeout: 5 }, 'image_pull_timeout must be a duration such as "30s"'],
  [
    { mount: [{ target: "/a", tmpfs_options: [{ size: -1 }] }] },
    "mount.tmpfs_options.size must be a whole number of at least 0",
  ],
  [{ auth: { pasword: "x" } }, 'auth has no setting "pasword"; did you mean "password"?'],
  [{ auth: [{}, {}] }, "auth must be a single block"],
  [{ constructor: 1 }, 'docker has no setting "constructor"'],
])("%j is refused", (config, message) => {
  expect(read(config)).toMatchObject({ failure: { message } });
});

test("a job file is checked as far as that is possible without a node", () => {
  expect(refuseTaskSettings("docker", { pids_limit: "${meta.pids}" })).toEqual([
    { key: undefined, message: "image must be set" },
  ]);
  expect(refuseTaskSettings("docker", { imag: "a", init: "yes" }).map(({ key }) => key)).toEqual(["imag", "init"]);
  expect(refuseTaskSettings("lxc", { anything: 1 })).toEqual([]);
});
