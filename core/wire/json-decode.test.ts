import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { list, map, struct, text } from "#core/schema";
import { decodeBinary, decodeJson, encodeBinary } from "./mod.ts";

const Texts = struct("Texts", { name: text(1), tags: list(2, text), meta: map(3, text) });

test.each([
  ["\ud800", "\ufffd"],
  ["a\udc00\ud800", "a\ufffd\ufffd"],
  ["\ufeff😀", "\ufeff😀"],
])("the text %j is read as it will be stored", (sent, read) => {
  const decoded = orThrow(decodeJson(Texts, { Name: sent, Tags: [sent], Meta: { [sent]: sent } }));
  expect(decoded).toEqual({ name: read, tags: [read], meta: { [read]: read } });
  expect(orThrow(decodeBinary(Texts, encodeBinary(Texts, decoded)))).toEqual(decoded);
});
