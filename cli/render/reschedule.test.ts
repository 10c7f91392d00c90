import { expect, test } from "vitest";
import { AllocListStub, Evaluation } from "#core/model";
import { empty } from "#core/schema";
import { futureReschedules } from "./reschedule.ts";

test.each([
  ["run", "failed", true],
  ["stop", "lost", true],
  ["stop", "complete", false],
] as const)(
  "an allocation that should %s and is %s has a future attempt: %s",
  (desiredStatus, clientStatus, isListed) => {
    const evaluation = empty(Evaluation, { id: "later", status: "pending", waitUntilMs: 5000 });
    const alloc = empty(AllocListStub, { desiredStatus, clientStatus, followupEvalId: evaluation.id });
    expect(futureReschedules([alloc], [evaluation], false, 0) !== undefined).toBe(isListed);
  },
);
