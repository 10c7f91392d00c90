import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Logger, ok } from "#core/base";
import { readCatalog, versionIn } from "./catalog.ts";
import { formatArgs, statusOf } from "./cni.ts";
import { checkedConfig, defaultNetwork } from "./config.ts";
import { checkHostname, resolvText } from "./name-files.ts";
import { Networks } from "./networks.ts";

test("a plugin that reports no version gets the version of its newest protocol", () => {
  const protocols = "\nCNI protocol versions supported: 0.1.0, 0.4.0, 1.0.0\n";
  const outputs = [`CNI bridge plugin v1.5.1${protocols}`, `CNI bridge plugin version unknown${protocols}`, "usage"];
  expect(outputs.map(versionIn)).toEqual(["v1.5.1", "v1.0.0", undefined]);
});

test("a job cannot give plugins a false identity", () => {
  const identity = { NOMAD_NAMESPACE: "guest", NOMAD_JOB_ID: "x;NOMAD_NAMESPACE=admin" };
  expect(formatArgs({ NOMAD_NAMESPACE: "admin", NOMAD_JOB_ID: "db" }, identity)).toEqual(
    ok("NOMAD_NAMESPACE=guest;IgnoreUnknown=true"),
  );
  expect(formatArgs({ A: "b;NOMAD_NAMESPACE=admin" }, identity).ok).toBe(false);
});

test.each(["IP=10.0.0.2", "A=b;MAC=02:00:00:00:00:01"])("the arguments %s need cni_allow_address_args", (args) => {
  const logger: Logger = { log: () => undefined, child: () => logger };
  const options = {
    stateDirectory: "unused",
    drivers: new Map(),
    timers: { after: () => expect.unreachable() },
    logger,
  };
  const request = { allocId: "a", mode: "bridge", hostname: "", driver: "", args, ports: [] };
  const planned = (config = defaultNetwork) => JSON.stringify(new Networks({ ...options, config }).plan(request));
  expect(planned()).toContain("see cni_allow_address_args");
  expect(planned({ ...defaultNetwork, allowsAddressArgs: true })).not.toContain("cni_allow_address_args");
});

test("the status has the address inside the namespace, even if that is only IPv6", () => {
  const interfaces = [{ name: "veth0" }, { name: "lo", sandbox: "/ns" }, { name: "net1", sandbox: "/ns" }];
  const ips = ["10.0.0.1/24", "127.0.0.1/8", "fd00::2/64"].map((address, at) => ({ address, interface: at }));
  expect(statusOf({ interfaces, ips })).toEqual({
    interfaceName: "net1",
    address: "fd00::2",
    addressIPv6: "fd00::2",
    dns: null,
  });
});

test("DNS settings fall back to those of the node, and no value can inject lines into a file", () => {
  const node = { servers: ["10.0.0.1"], searches: ["node.test"], options: null };
  expect(resolvText([{ servers: [], searches: ["job.test"], options: null }, null, node])).toEqual(
    ok("nameserver 10.0.0.1\nsearch job.test\n"),
  );
  const refused = [
    resolvText([{ ...node, searches: ["a\nb"] }]),
    resolvText([{ ...node, servers: ["dns"] }]),
    checkHostname("a\nb"),
  ];
  expect(refused.map((result) => result.ok)).toEqual([false, false, false]);
});

test.each([{ bridgeName: "a name" }, { bridgeSubnet: "10.0.0.1" }, { bridgeSubnetIpv6: "10.0.0.0/8" }])(
  "%o is refused",
  (change) => {
    expect(checkedConfig({ ...defaultNetwork, ...change }).ok).toBe(false);
  },
);

test("a broken CNI file causes a warning, and the other files are still read", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-cni-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "a.conflist"), "{");
  writeFileSync(join(folder, "b.conf"), JSON.stringify({ cniVersion: "1.0.0", name: "lab", type: "ptp" }));
  const { modes, warnings } = readCatalog({ ...defaultNetwork, cniPath: folder, cniConfigDirectory: folder });
  expect(warnings).toEqual([`${folder}/a.conflist is ignored: it is not a JSON object`]);
  expect(modes.get("cni/lab")).toMatchObject({ failure: { code: "unavailable" } });
});
