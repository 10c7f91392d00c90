import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { Servers } from "./servers.ts";

test("a server that fails moves to the end of the list, but only if it is the one in use", () => {
  const servers = new Servers(["a:1", "b:1", "c:1", "a:1"], new Prng(1));
  const first = servers.all.toSorted();
  expect(first).toEqual(["a:1", "b:1", "c:1"]);
  const [one, two, three] = servers.all as [string, string, string];
  servers.failed(two);
  expect(servers.current).toBe(one);
  servers.failed(one);
  expect(servers.all).toEqual([two, three, one]);
});

test("different clients begin with different servers", () => {
  const firsts = new Set(Array.from({ length: 50 }, (_, seed) => new Servers(["a", "b", "c"], new Prng(seed)).current));
  expect(firsts).toEqual(new Set(["a", "b", "c"]));
});

test("the list tracks the current servers of the region, and keeps the configured ones", () => {
  const servers = new Servers(["balancer"], new Prng(1));
  servers.learn(["a", "b"]);
  expect(servers.current).toBe("balancer");
  servers.prefer("b");
  servers.learn(["b", "c"]);
  expect(servers.all.toSorted()).toEqual(["b", "balancer", "c"]);
});

test("all servers get their turn although a configured one is tried in between", () => {
  const servers = new Servers(["balancer"], new Prng(1));
  servers.learn(["a", "b", "c"]);
  const tried = Array.from({ length: 6 }, () => {
    const address = servers.current as string;
    servers.failed(address, true);
    return address;
  });
  expect(tried.filter((_, attempt) => attempt % 2 === 0)).toEqual(["balancer", "balancer", "balancer"]);
  expect(new Set(tried).size).toBe(4);
});
