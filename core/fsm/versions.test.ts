import { expect, test } from "vitest";
import { Store } from "#core/store";
import { encodeEntry } from "./entry.ts";
import { StateMachine } from "./state-machine.ts";

test.each([
  [{ type: 9999, version: 1 }, "the unknown type 9999"],
  [{ type: 3, version: 2 }, "version 2 of type 3"],
])("the state machine stops at an entry from a newer version of Drover: %o", (kind, description) => {
  const entry = encodeEntry({ ...kind, flags: 0, timeMs: 0, seed: 0, requestId: "" }, () => undefined);
  const message = `log entry 7 has ${description}: this server is too old for its region`;
  expect(() => new StateMachine(new Store()).apply(7, entry)).toThrow(message);
});
