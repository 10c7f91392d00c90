import fc from "fast-check";
import { expect, test } from "vitest";
import { Secret } from "#core/base";
import * as model from "#core/model";
import { type FieldType, type Struct, zeroOf } from "#core/schema";
import { encodeJson, encodeJsonDraft, encodeJsonList, encodeJsonWithSecrets, encodeValue } from "#core/wire";

const SOUNDS_SECRET = /(secret|secretId|password|token|privateKey|pemKey)$/i;
/** These fields are named like secrets, but grant no access. */
const HARMLESS = /^(next|\w*idempotency)Token$/i;

function nounIn(type: FieldType): Struct[] {
  if (type.kind === "ref") return [type.struct()];
  return "of" in type ? nounIn(type.of) : [];
}

const nouns = new Set(
  Object.values<unknown>(model).filter((value): value is Struct => Object.hasOwn(value as object, "draftEntries")),
);
for (const noun of nouns) for (const inner of noun.entries.flatMap(([, { type }]) => nounIn(type))) nouns.add(inner);

/** Builds a value that contains every nested noun, with `secret` in every field that is marked as secret. */
function filled(noun: Struct, secret: Secret, outer: readonly Struct[] = []): unknown {
  if (outer.includes(noun)) return null;
  const valueOf = (type: FieldType): unknown => {
    if (type.kind === "ref") return filled(type.struct(), secret, [...outer, noun]);
    if (!("of" in type)) return zeroOf({ number: 1, type });
    return type.kind === "list" ? [valueOf(type.of)] : { key: valueOf(type.of) };
  };
  return Object.fromEntries(noun.entries.map(([name, field]) => [name, field.secret ? secret : valueOf(field.type)]));
}

test("only encodeJsonWithSecrets reveals anything about the secrets of a noun", () => {
  const forms = (noun: Struct, value: unknown): string =>
    [
      encodeJson(noun, value),
      encodeJsonList(noun, [value]),
      encodeJsonDraft(noun, value),
      encodeValue(value),
      JSON.stringify(value),
    ].join();
  const holders = [...nouns].filter((noun) =>
    encodeJsonWithSecrets(noun, filled(noun, new Secret("s3cret"))).includes("s3cret"),
  );
  expect(holders).toEqual(expect.arrayContaining([model.Node, model.AclToken, model.OneTimeToken]));
  fc.assert(
    fc.property(fc.string(), (secret) => {
      for (const noun of holders)
        expect(forms(noun, filled(noun, new Secret(secret)))).toBe(forms(noun, filled(noun, new Secret(""))));
    }),
    { numRuns: 20 },
  );
});

test("every string field that is named like a secret is marked as one", () => {
  const unmarked = [...nouns].flatMap((noun) =>
    noun.entries
      .filter(
        ([name, { type, secret }]) =>
          type.kind === "text" && !secret && SOUNDS_SECRET.test(name) && !HARMLESS.test(name),
      )
      .map(([name]) => `${noun.name}.${name}`),
  );
  expect(nouns.size).toBeGreaterThan(150);
  expect(unmarked).toEqual([]);
});
