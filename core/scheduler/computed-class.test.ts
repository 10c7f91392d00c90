import { expect, test } from "vitest";
import type { Node } from "#core/model";
import { nodeWithDevices, sampleGpus, sampleNode } from "#test/models";
import { computedClassOf } from "./computed-class.ts";

const classOf = (known: Partial<Node>): string => computedClassOf(sampleNode(1, known));
const withModel = (type: string, name: string): Node => nodeWithDevices(1, { ...sampleGpus(name, "0"), type });

test.each<[string, Partial<Node>, Partial<Node>]>([
  ["a key and its value", { meta: { "a=b": "c" } }, { meta: { a: "b=c" } }],
  ["a datacenter and a class", { datacenter: "a\0b", nodeClass: "c" }, { datacenter: "a", nodeClass: "b\0c" }],
  ["the type and the name of a device", withModel("gpu/a", "b"), withModel("gpu", "a/b")],
])("a node cannot get another's class by moving text between %s", (_, one, other) => {
  expect(classOf(one)).not.toBe(classOf(other));
});

test("the class is not a linear checksum, for which a node could calculate the metadata that gives any class", () => {
  const classes = ["aa", "ab", "ba", "bb"].map((pad) => BigInt(classOf({ meta: { pad } }).slice("v1:".length)));
  expect(classes.reduce((sum, each) => sum ^ each)).not.toBe(0n);
});

test("neither the order of the metadata nor unique values change the class", () => {
  expect(classOf({ meta: { a: "1", b: "2" } })).toBe(classOf({ meta: { b: "2", "unique.rack": "7", a: "1" } }));
});
