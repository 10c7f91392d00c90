import { expect, test } from "vitest";
import { Turns } from "#core/base";
import { NodeBudget } from "#client/template";

test("an evicted task stops waiting for the worker", async () => {
  const budget = new NodeBudget(new Turns(setImmediate), 100);
  const forever = () => new Promise<never>(() => undefined);
  void budget.shareFor("one").withWorker(forever);
  const share = budget.shareFor("one");
  const waiting = share.withWorker(forever);
  share.add(101);
  expect(await waiting).toMatchObject({ failure: { code: "cancelled" } });
});
