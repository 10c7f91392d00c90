import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import { answerDns, type DnsInstance, type DnsRecord, serviceAskedFor } from "./mod.ts";

const instance = (address: string, port = 80, known: Partial<DnsInstance> = {}): DnsInstance => ({
  address,
  port,
  tags: null,
  notReady: false,
  ...known,
});

const textOf = (record: DnsRecord): string =>
  `${record.type} ${record.type === "SRV" ? `${record.target}:${record.port}` : record.data}`;

function ask(name: string, type: string, instances: readonly DnsInstance[]): string[] {
  const { status, records } = answerDns({ name, type }, "drover", instances, new Prng(1));
  return status === "found" ? records.map(textOf).toSorted() : [status];
}

test.each([
  ["web.service.drover", "default/web"],
  ["WEB.Service.drover.", "default/web"],
  ["v1.2.web.service.drover", "default/web"],
  ["_web._tcp.service.drover", "default/web"],
  ["web.service.shop.ns.drover", "shop/web"],
  ["service.drover", undefined],
  ["web.drover", undefined],
  ["web.service.consul", undefined],
  ["7f000001.addr.drover", undefined],
])("%s asks for the service %s", (name, expected) => {
  const asked = serviceAskedFor(name, "drover");
  expect(asked && `${asked.namespace}/${asked.service}`).toBe(expected);
});

describe("an answer", () => {
  test("has the addresses of the wanted family, each once", () => {
    const instances = [instance("10.0.0.1", 1), instance("10.0.0.1", 2), instance("10.0.0.2"), instance("fd00::1")];
    expect(ask("web.service.drover", "A", instances)).toEqual(["A 10.0.0.1", "A 10.0.0.2"]);
    expect(ask("web.service.drover", "AAAA", instances)).toEqual(["AAAA fd00::1"]);
    expect(ask("web.service.drover", "TXT", instances)).toEqual([]);
  });

  test("has an SRV record for each instance with a port, and the targets of the records can be resolved", () => {
    const instances = [
      instance("127.0.0.1", 8080),
      instance("fd00::1", 8081),
      instance("web.example.com"),
      instance("10.0.0.1", 0),
    ];
    const { records, additional } = answerDns(
      { name: "_web._tcp.service.drover", type: "SRV" },
      "drover",
      instances,
      new Prng(1),
    );
    expect(records.map(textOf).toSorted()).toEqual([
      "SRV 7f000001.addr.drover:8080",
      "SRV fd000000000000000000000000000001.addr.drover:8081",
      "SRV web.example.com:80",
    ]);
    expect(additional.map(textOf).toSorted()).toEqual(["A 127.0.0.1", "AAAA fd00::1"]);
    expect(ask("7f000001.addr.drover", "A", [])).toEqual(["A 127.0.0.1"]);
    expect(ask("fd000000000000000000000000000001.addr.drover", "AAAA", [])).toEqual([
      "AAAA fd00:0000:0000:0000:0000:0000:0000:0001",
    ]);
  });

  test("leaves out instances whose checks do not pass, and those without the wanted tag", () => {
    const instances = [
      instance("10.0.0.1", 80, { tags: ["V1"] }),
      instance("10.0.0.2", 80, { tags: ["v2"] }),
      instance("10.0.0.3", 80, { tags: ["v1"], notReady: true }),
    ];
    expect(ask("web.service.drover", "A", instances)).toEqual(["A 10.0.0.1", "A 10.0.0.2"]);
    expect(ask("v1.web.service.drover", "A", instances)).toEqual(["A 10.0.0.1"]);
    expect(ask("_web._v1.service.drover", "SRV", instances)).toEqual(["SRV 0a000001.addr.drover:80"]);
    expect(ask("v3.web.service.drover", "A", instances)).toEqual(["unknown"]);
  });

  test("is a CNAME record if the address of the service is a host name", () => {
    expect(ask("web.service.drover", "A", [instance("web.example.com")])).toEqual(["CNAME web.example.com"]);
    const hosts = [instance("a.example.com"), instance("b.example.com")];
    expect(ask("web.service.drover", "A", hosts)).toEqual([expect.stringMatching(/^CNAME [ab]\.example\.com$/)]);
    expect(ask("web.service.drover", "A", [...hosts, instance("10.0.0.1")])).toEqual(["A 10.0.0.1"]);
  });

  test("says whether a name does not exist or belongs to another domain", () => {
    expect(ask("web.service.drover", "A", [])).toEqual(["unknown"]);
    expect(ask("nothing.drover", "A", [])).toEqual(["unknown"]);
    expect(ask("12345.addr.drover", "A", [])).toEqual(["unknown"]);
    expect(ask("service.drover", "A", [])).toEqual([]);
    expect(ask("example.com", "A", [])).toEqual(["refused"]);
  });

  test("has at most 256 instances, and a different selection each time", () => {
    const many = Array.from({ length: 1000 }, (_, at) => instance(`10.0.${at >> 8}.${at & 255}`));
    const random = new Prng(1);
    const once = () => answerDns({ name: "web.service.drover", type: "A" }, "drover", many, random).records.map(textOf);
    expect(once()).toHaveLength(256);
    expect(once()).not.toEqual(once());
  });
});
