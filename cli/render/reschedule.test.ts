import { expect, test } from "vitest";
import { AllocListStub, Evaluation } from "#core/model";
import { empty } from "#core/schema";
import { futureReschedules } from "./reschedule.ts";

test.each([
  ["run", "failed", true],
  ["stop", "lost", true],
  ["stop", "complete", false],
] as const)(
  "with desired status %s and client status %s, a future reschedule is listed: %s",
  (desiredStatus, clientStatus, isListed) => {
    const evaluation = empty(Evaluation, { id: "later", status: "pending", waitUntilMs: 5000 });
    const alloc = empty(AllocListStub, { desiredStatus, clientStatus, followupEvalId: evaluation.id });
    expect(futureReschedules([alloc], [evaluation], false, 0) !== undefined).toBe(isListed);
  },
);
