import { expect, test } from "vitest";
import { TaskEvent } from "#core/model";
import { encodeBinary } from "#core/wire";
import { events, stamped } from "./events.ts";

const YEAR_NS = 8760 * 3600e9;

test.each([YEAR_NS, -YEAR_NS, 2 ** 64])("a restart with a delay of %d ns can be reported", (delayNs) => {
  expect(() => encodeBinary(TaskEvent, stamped(events.restarting("", delayNs), 1))).not.toThrow();
});
