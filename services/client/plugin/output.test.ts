import { expect, test } from "vitest";
import type { Logger, Timers } from "#core/base";
import { ManualTime } from "#test/clients";
import { pluginLog } from "./output.ts";

test("a flood of lines is counted instead of logged, and the next second begins anew", () => {
  const lines: string[] = [];
  const logger: Logger = { log: (_, message) => void lines.push(message), child: () => logger };
  const due: (() => void)[] = [];
  const timers: Timers = {
    after(_, run) {
      due.push(run);
      return { cancel: () => undefined };
    },
  };
  const log = pluginLog(logger, timers);
  for (let count = 1; count <= 5_000; count++) log(`line ${count}`);
  for (const run of due.splice(0)) run();
  log("later");
  expect(lines.slice(999)).toEqual([
    "line 1000",
    "4000 lines were dropped, because the plugin writes too many",
    "later",
  ]);
});

test("an entry of a plugin stays on one line", () => {
  const lines: string[] = [];
  const logger: Logger = { log: (_, message) => void lines.push(message), child: () => logger };
  const log = pluginLog(logger, new ManualTime());
  log(JSON.stringify({ "@message": "one\n[ERROR] two", "a\nb": 1 }));
  log("\tone\rtwo");
  expect(lines).toEqual(["one\\n[ERROR] two a\\nb=1", "\tone\\rtwo"]);
});
