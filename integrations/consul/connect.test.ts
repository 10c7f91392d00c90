import { expect, test } from "vitest";
import { parseIntentions } from "#integrations/consul";

test("a service named `constructor` gets no intentions from an empty answer", () => {
  expect(parseIntentions("{}", "constructor")).toEqual([]);
});
