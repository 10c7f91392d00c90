import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import { type RulesRegion, RulesWorld } from "./world.ts";

const ROUNDS = 40;

/** Returns the bytes and the time that it takes to replicate a new token and a revocation after a change of leaders. */
async function costWith(count: number): Promise<{ readonly bytes: number; readonly fastestMs: number }> {
  const world = new RulesWorld("eu", "us");
  const [eu, us] = world.regions as [RulesRegion, RulesRegion];
  await eu.createToken("first");
  await world.time.pass(1000);
  // The tokens are put into both regions directly, because only the later changes are measured.
  for (const { store, name } of world.regions) {
    const sample = empty(StoredAclToken, { global: true, encrypted: { keyId: name, data: new Uint8Array(1) } });
    for (let number = 0; number < count; number++)
      store.tokens.putSilently({ ...sample, accessorId: `old-${number}`, secretHash: `old-${number}` });
  }
  world.sent.length = 0;
  us.entries.length = 0;
  for (const region of world.regions) region.restart(region.store);
  await world.time.pass(1000);
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const startMs = performance.now();
    orThrow(await eu.createToken(`new-${round}`));
    orThrow(eu.write({ name: "tokensDelete", payload: { accessorIds: [`old-${round}`] } }));
    await world.time.pass(0);
    times.push(performance.now() - startMs);
    expect([`new-${round}`, `old-${round}`].filter((id) => us.store.tokens.get(id))).toEqual([`new-${round}`]);
  }
  const sizes = [...world.sent.map(({ answerBytes }) => answerBytes), ...us.entries.map(({ length }) => length)];
  // The fastest round counts, because other work on the machine can only make a round slower.
  return { bytes: sizes.reduce((sum, size) => sum + size), fastestMs: Math.min(...times) };
}

test("a change costs the same with 100,000 tokens as with 100", { timeout: 60_000 }, async () => {
  const [small, large] = [await costWith(100), await costWith(100_000)];
  expect(large.bytes).toBe(small.bytes);
  expect(large.fastestMs).toBeLessThan(3 * small.fastestMs);
});
