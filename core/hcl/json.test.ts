import { expect, test } from "vitest";
import { Diagnostics } from "./diagnostic.ts";
import { parseJsonText } from "./json.ts";
import { Source } from "./source.ts";

test.each([
  [0x1f, false],
  [0x7f, true],
  [0x9f, true],
])("the unescaped control character %i is accepted in a string: %s", (code, isAccepted) => {
  const source = new Source("job.json", `"${String.fromCodePoint(code)}"`);
  expect(parseJsonText(source, new Diagnostics(source)) !== undefined).toBe(isAccepted);
});
