import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { portsOpenToWorld } from "./open-ports.ts";
import { leaks } from "./secrets.ts";
import type { State, Values } from "./state.ts";

// clouds.test.ts breaks the real modules once for each check. These are further mistakes that the checks must find.

const stateOf = (...resources: [type: string, values: Values][]): State => ({
  resources: resources.map(([type, values]) => ({ type, name: "this", key: "", values })),
  outputs: {},
});
const azureRule = { direction: "Inbound", access: "Allow", protocol: "Tcp", destination_port_range: "22" };

it.each<[string, string, Values]>([
  [
    "22-23/tcp",
    "aws_security_group",
    { ingress: [{ protocol: "tcp", from_port: 22, to_port: 23, ipv6_cidr_blocks: ["::/0"] }] },
  ],
  ["all/all", "aws_lb", { security_groups: [] }],
  ["all/tcp", "google_compute_firewall", { allow: [{ protocol: "tcp" }] }],
  [
    "22/tcp",
    "google_compute_firewall",
    { allow: [{ protocol: "tcp", ports: ["22"] }], source_ranges: ["128.0.0.0/1"] },
  ],
  [
    "22/tcp",
    "azurerm_network_security_group",
    { security_rule: [{ ...azureRule, source_address_prefix: "Internet" }] },
  ],
  ["4646/tcp", "digitalocean_loadbalancer", { forwarding_rule: [{ entry_protocol: "tcp", entry_port: 4646 }] }],
  ["all/all", "digitalocean_droplet", { tags: ["unprotected"] }],
])("finds that %s is open in %s", (ports, type, values) => {
  expect(portsOpenToWorld(stateOf([type, values]))).toEqual([ports]);
});

it("refuses a kind of firewall rule that it cannot read", () => {
  expect(() => portsOpenToWorld(stateOf(["aws_security_group_rule", {}]))).toThrow("cannot read");
});

const gossipKey = Buffer.alloc(32, "gossip").toString("base64");
const base64 = (data: string | Buffer) => Buffer.from(data).toString("base64");

it.each([
  ["in clear text", `encrypt = "${gossipKey}"`],
  ["in base64 on several lines", base64(`${"#".repeat(40)} ${gossipKey}`).replace(/.{76}/g, "$&\n    ")],
  ["in base64 within gzip", base64(gzipSync(`content: ${base64(gossipKey)}`))],
])("finds a secret %s", (_, user_data) => {
  const state = stateOf(["random_bytes", { base64: gossipKey }], ["aws_instance", { user_data }]);
  expect(leaks(state, "")).toEqual(["aws_instance.this"]);
});
