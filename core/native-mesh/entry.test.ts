import { describe, expect, test } from "vitest";
import { orThrow, type Result } from "#core/base";
import { persist, restore, stateHash } from "#core/fsm";
import { decide } from "#core/mesh";
import { Namespace } from "#core/model";
import { empty } from "#core/schema";
import { logBook } from "#test/models";
import { compileChain, Entries, intentionsFor, parseEntry } from "./mod.ts";

function region() {
  const book = logBook();
  book.apply({ name: "namespacePut", payload: { namespace: empty(Namespace, { name: "shop" }) } });
  const put = (entry: object, namespace = "default", checkIndex: number | null = null) =>
    book.apply({ name: "meshEntryPut", payload: { namespace, json: JSON.stringify(entry), checkIndex } }).outcome;
  const remove = (kind: string, name: string, checkIndex: number | null = null) =>
    book.apply({ name: "meshEntryDelete", payload: { namespace: "default", kind, name, checkIndex } }).outcome;
  const intend = (source: string, destination: string, json: string, mayReplace = false) =>
    book.apply({ name: "meshIntentionChange", payload: { namespace: "shop", source, destination, json, mayReplace } })
      .outcome;
  return { ...book, put, remove, intend };
}

const messageOf = (result: Result<unknown>): string => (result.ok ? "accepted" : result.failure.message);
const http = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
const splitter = (Name: string, ...Splits: object[]) => ({ Kind: "service-splitter", Name, Splits });

describe("a configuration entry", () => {
  test("may use snake case, blocks for lists, and the empty fields that Consul prints", () => {
    const written = {
      kind: "ingress-gateway",
      name: "edge",
      TLS: { Enabled: false },
      ModifyIndex: 7,
      listeners: { port: 80, services: { name: "db", Hosts: null } },
    };
    expect(orThrow(parseEntry(JSON.stringify(written), "default"))).toEqual({
      Kind: "ingress-gateway",
      Name: "edge",
      Listeners: [{ Port: 80, Services: [{ Name: "db" }] }],
    });
  });

  test.each<[string, object, string]>([
    ["nothing", {}, "Kind"],
    ["proxy-defaults", {}, "Name"],
    ["service-defaults", { Protocl: "http" }, "Protocl"],
    ["service-defaults", { Protocol: "bogus" }, "Protocol"],
    ["service-defaults", { Protocol: "tcp", protocol: "http" }, "Protocol"],
    ["service-defaults", { Namespace: "shop" }, "Namespace"],
    ["service-splitter", { Splits: [{ Weight: 110 }, { Weight: -10, Service: "b" }] }, "Splits[0].Weight"],
    ["service-splitter", { Splits: [{ Weight: 100, Service: "b", Namespace: "shop" }] }, "Splits[0].Namespace"],
    ["service-resolver", { Subsets: { v1: { Filter: "Service.Mta.v == 1" } } }, "Subsets.v1.Filter"],
    ["service-resolver", { Failover: { constructor: { Service: "b" } } }, "Failover.constructor"],
    ["service-router", { Routes: [{ Match: { HTTP: { PathRegex: "(" } } }] }, "Routes[0].Match.HTTP.PathRegex"],
    ["service-intentions", { Sources: [{ Name: "b" }] }, "Sources[0]"],
    [
      "service-intentions",
      { Sources: [{ Name: "b", Permissions: [{ Action: "allow", HTTP: { PathExact: "" } }] }] },
      "Sources[0].Permissions[0].HTTP",
    ],
    [
      "service-intentions",
      {
        Sources: [
          { Name: "b", Action: "deny" },
          { Name: "b", Namespace: "default", Action: "allow" },
        ],
      },
      "Sources",
    ],
    ["terminating-gateway", { Services: [{ Name: "b", Namespace: "shop" }] }, "Services[0].Namespace"],
  ])("of the kind %s with %j is refused at %s", (Kind, fields, field) => {
    const parsed = parseEntry(JSON.stringify({ Kind, Name: "a", ...fields }), "default");
    expect(parsed).toMatchObject({ ok: false, failure: { code: "bad_request", field } });
  });

  test("is written and deleted only at the index that check-and-set names", () => {
    const { put, remove, store } = region();
    expect(put(http, "default", 0).ok).toBe(true);
    const { modifyIndex } = store.mesh.entry("default", http.Kind, http.Name)!;
    for (const refused of [put(http, "default", 0), remove(http.Kind, http.Name, modifyIndex + 1)])
      expect(refused).toMatchObject({ failure: { code: "conflict" } });
    expect(remove(http.Kind, http.Name, modifyIndex).ok).toBe(true);
    expect(store.mesh.usageOf("default")).toEqual({ count: 0, length: 0 });
  });

  test("cannot break an entry that depends on it, even after a restore from a snapshot", () => {
    const { put, remove, machine } = region();
    orThrow(put(http));
    orThrow(put({ Kind: "service-resolver", Name: "api", Subsets: { v1: {} } }));
    orThrow(put(splitter("front", { Weight: 100, Service: "api", ServiceSubset: "v1" })));
    orThrow(
      put({
        Kind: "service-intentions",
        Name: "db",
        Sources: [{ Name: "a", Permissions: [{ Action: "allow", HTTP: { Methods: ["GET"] } }] }],
      }),
    );
    const hash = stateHash(machine.store);
    using snapshot = persist(machine.store);
    machine.replace(orThrow(restore(snapshot)));
    expect(stateHash(machine.store)).toBe(hash);
    expect(messageOf(remove("service-resolver", "api"))).toMatch(/"front" leads to the subset "v1" of "api"/);
    expect(messageOf(put({ Kind: "service-defaults", Name: "db", Protocol: "tcp" }))).toMatch(/HTTP permissions/);
    expect(remove(http.Kind, http.Name).ok).toBe(false);
  });

  test("is refused if nested splitters would make its chain enormous", () => {
    const { put } = region();
    orThrow(put(http));
    const outcomes = Array.from({ length: 14 }, (_, level) =>
      ["a", "b"].map((name) =>
        messageOf(
          put(
            splitter(`${name}${level + 1}`, { Weight: 50, Service: `a${level}` }, { Weight: 50, Service: `b${level}` }),
          ),
        ),
      ),
    );
    expect(outcomes.flat().find((message) => message !== "accepted")).toMatch(/is too large/);
  });

  test("applies only to its own namespace, and prevents the deletion of that namespace", () => {
    const book = region();
    const { put, store } = book;
    orThrow(put(http, "shop"));
    const chainIn = (namespace: string) =>
      orThrow(compileChain(new Entries(store, namespace), "api", { trustDomain: "td", datacenter: "eu" }));
    expect(chainIn("default").Protocol).toBe("tcp");
    expect(chainIn("shop")).toMatchObject({
      Protocol: "http",
      Targets: { "api.shop.eu": { SNI: "api.shop.eu.internal.td" } },
    });
    expect(messageOf(book.apply({ name: "namespaceDelete", payload: { name: "shop", region: "eu" } }).outcome)).toMatch(
      /has configuration entries/,
    );
    expect(messageOf(put(http, "missing"))).toMatch(/does not exist/);
  });
});

test("intentions distinguish between services of the same name in different namespaces", () => {
  const { intend, store } = region();
  const [allow, deny] = ['{"Action":"allow"}', '{"Action":"deny"}'];
  const allows = (sourceNamespace: string, source: string): boolean =>
    orThrow(decide(intentionsFor(new Entries(store, "shop"), "api"), false, { source, sourceNamespace })).isAllowed;
  orThrow(intend("web", "api", allow));
  expect([allows("shop", "web"), allows("default", "web"), allows("shop", "other")]).toEqual([true, false, false]);
  orThrow(intend("*/*", "*", allow));
  orThrow(intend("default/*", "api", deny));
  expect([allows("default", "web"), allows("shop", "other"), allows("third", "web")]).toEqual([false, true, true]);
  expect(intend("shop/web", "api", deny)).toMatchObject({ failure: { code: "conflict" } });
  orThrow(intend("shop/web", "api", deny, true));
  expect(allows("shop", "web")).toBe(false);
  for (const source of ["web", "default/*"]) orThrow(intend(source, "api", ""));
  expect(store.mesh.entry("shop", "service-intentions", "api")).toBeUndefined();
});
