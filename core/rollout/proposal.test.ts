import { expect, test } from "vitest";
import { failure } from "#core/base";
import { refusedBy } from "#core/rollout";

test("a refusal passes on the hint that a region's name is unknown", () => {
  const hint = 'region "usa" is not known here; known: eu, us';
  expect(refusedBy("usa", failure("no_path", "No path to region", { hint }))).toMatchObject({
    failure: { hint: expect.stringContaining(hint) },
  });
});
