import { expect, test } from "vitest";
import { ExactNumber, orThrow, toHex } from "#core/base";
import { configDecoder, messagePack } from "#core/plugins";

const object = (attributes: object) => ({ object: { attributes } });
const attr = (type: string, required = false) => ({ attr: { type, required } });
const mount = object({ target: attr("string", true) });
const schema = object({
  image: attr("string", true),
  count: { default: { primary: attr("number"), default: { literal: { value: "1 + 1" } } } },
  renamed: { attr: { name: "args", type: "list(string)" } },
  labels: attr("list(map(string))"),
  limits: { blockAttrs: { type: "number" } },
  auth: { blockValue: { nested: object({ user: attr("string") }) } },
  mount: { blockList: { maxItems: "2", nested: mount } },
  once: { blockSet: { nested: mount } },
  disk: { blockMap: { labels: ["bus", "name"], nested: mount } },
});
const decode = orThrow(configDecoder("lxc", JSON.stringify(schema)));

test("a plugin gets every key of its schema, with defaults for those that are missing", () => {
  const empty = { renamed: null, labels: null, limits: null, auth: null, mount: [], once: [], disk: {} };
  expect(orThrow(decode({ image: 7 }))).toEqual({ image: "7", count: 2, ...empty });
});

test("blocks are read in the shape that the schema asks for", () => {
  const [a, b] = [{ target: "a" }, { target: "b" }];
  const config = {
    image: "i",
    count: "0",
    args: [1, true],
    labels: { team: "web" },
    limits: [{ files: "3" }],
    auth: [{ user: "me" }],
    mount: a,
    once: [a, b, a],
    disk: [{ ide: [{ one: [a] }] }, { ide: [{ two: [b] }] }],
  };
  expect(orThrow(decode(config))).toEqual({
    image: "i",
    count: 0,
    renamed: ["1", "true"],
    labels: [{ team: "web" }],
    limits: { files: 3 },
    auth: { user: "me" },
    mount: [a],
    once: [a, b],
    disk: { ide: { one: a, two: b } },
  });
});

test.each([
  [{ image: null }, "image", "image must be set"],
  [{ imag: "i" }, "imag", 'lxc has no setting "imag"; did you mean "image"?'],
  [{ count: "secret" }, "count", "count has the wrong type: a number is required"],
  [{ auth: [{ usr: "me" }] }, "auth", 'auth has no setting "usr"; did you mean "user"?'],
  [{ auth: [{}, {}] }, "auth", "auth must be a single block"],
  [{ mount: "a" }, "mount", "mount must be a block"],
  [{ mount: [{}] }, "mount", "mount.target must be set"],
  [{ mount: [{ target: 1 }, { target: 2 }, { target: 3 }] }, "mount", "mount must occur at most 2 times"],
  [{ disk: [{ target: "a" }] }, "disk", "disk must have a label"],
])("%j is refused", (config, field, message) => {
  expect(decode({ image: "i", ...config })).toMatchObject({ failure: { field, message } });
});

test("a reference fits every type until the node has resolved it", () => {
  const config = { image: "i", count: "${meta.count}" };
  expect([decode(config, true).ok, decode(config).ok]).toEqual([true, false]);
});

test.each([
  "",
  JSON.stringify(attr("strin")),
  JSON.stringify({ literal: { value: "var.x" } }),
  JSON.stringify({ array: { values: 5 } }),
  `${'{"blockValue":{"nested":'.repeat(40)}{}${"}}".repeat(40)}`,
])("the broken schema %s is a failure and not an exception", (text) => {
  expect(configDecoder("lxc", text)).toMatchObject({ failure: { code: "corrupt" } });
});

test.each([
  "1",
  "-1",
  "0.1",
  "-0.1",
  `[${"0.1,".repeat(50)}]`,
  "[]",
  '""',
  '"5m"',
  "[1,2,3]",
  "{a={b=[true]}}",
  "18446744073709551615",
])("%s can be a default", (value) => {
  expect(configDecoder("lxc", JSON.stringify({ literal: { value } })).ok).toBe(true);
});

test.each([
  "[for l in [[1,1,1,1,1,1,1,1,1,1]]: [for a in l: [for a in l: [for a in l: [for a in l: 1]]]]]",
  `${"[for a in ".repeat(16)}[1]${": [a, a]]".repeat(16)}`,
])("a node cannot keep a server busy with the default %s", (value) => {
  expect(configDecoder("lxc", JSON.stringify({ literal: { value } }))).toMatchObject({ failure: { code: "corrupt" } });
});

test("MessagePack keeps integers apart from floats, and sorts keys", () => {
  const bytes = messagePack({ b: [null, true, -2, 0.5], a: new ExactNumber("9007199254740993") });
  expect(toHex(bytes)).toBe("82a161d30020000000000001a16294c0c3d3fffffffffffffffecb3fe0000000000000");
  const heads = [31, 32, 65_536].map((length) => toHex(messagePack("a".repeat(length))).replace(/(61)+$/, ""));
  expect(heads).toEqual(["bf", "da0020", "db00010000"]);
});
