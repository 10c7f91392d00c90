import { expect, test } from "vitest";
import { ManualTime } from "#test/clients";
import { Builds } from "./builds.ts";

test("builds let other work run every 10 ms, and keep their order", async () => {
  const time = new ManualTime();
  const builds = new Builds({ clock: time, timers: time });
  const done: (number | string)[] = [];
  time.after(0, () => done.push("other work"));
  for (let at = 0; at < 5; at++)
    builds.add(() => {
      done.push(at);
      time.freeze(4);
    });
  await time.pass(100);
  builds.add(() => done.push("later"));
  await time.pass(0);
  expect(done).toEqual([0, 1, 2, "other work", 3, 4, "later"]);
});
