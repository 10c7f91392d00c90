import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { ExactNumber } from "#core/base";
import {
  ByteReader,
  ByteWriter,
  decodeBinary,
  decodeJson,
  encodeBinary,
  encodeShortLived,
  formatTime,
  indentJson,
  parseJson,
  parseTime,
} from "#core/wire";
import {
  any,
  durationNs,
  instantMs,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
  float,
} from "#core/schema";

test("numbers and strings of every size survive the binary form", () => {
  const value = fc.tuple(
    fc.maxSafeNat(),
    fc.maxSafeInteger(),
    fc.string({ unit: "grapheme", maxLength: 400 }),
    fc.uint8Array({ maxLength: 300 }),
    fc.double({ noNaN: true }),
  );
  fc.assert(
    fc.property(value, ([whole, signed, words, bytes, float]) => {
      const writer = new ByteWriter();
      writer.uint(whole);
      writer.nested((inner) => {
        inner.text(words);
        inner.nested((innermost) => innermost.bytes(bytes));
      });
      writer.int(signed);
      writer.float(float);
      const reader = new ByteReader(writer.finish());
      expect(reader.uint()).toBe(whole);
      const inner = new ByteReader(reader.bytes());
      expect(inner.text()).toBe(words);
      expect([...new ByteReader(inner.bytes()).bytes()]).toEqual([...bytes]);
      expect(reader.int()).toBe(signed);
      expect(Object.is(reader.float(), float)).toBe(true);
      expect(reader.isDone).toBe(true);
    }),
  );
});

test("damaged bytes never make the reader hang or read past the end", () => {
  const noun: Struct = struct("Noun", {
    a: text(1),
    b: list(2, int),
    c: map(3, text),
    d: ref(4, () => noun as never, { nullable: true }),
    e: any(5),
  });
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const result = decodeBinary(noun, bytes);
      if (!result.ok) expect(result.failure.code).toBe("corrupt");
    }),
    { numRuns: 2000 },
  );
});

test("a reader skips fields that it does not know", () => {
  const older = struct("Noun", { a: text(1) });
  const newer = struct("Noun", { a: text(1), b: int(2), c: list(3, text), d: any(9) });
  const bytes = encodeBinary(newer, { a: "x", b: -7, c: ["y"], d: { e: [1, null, "z"] } });
  expect(decodeBinary(older, bytes)).toEqual({ ok: true, value: { a: "x" } });
});

test("null is refused in the place of a noun, unless the declaration allows it", () => {
  const inner = struct("Inner", { a: text(1) });
  const nullable = struct("Outer", {
    items: list(
      1,
      ref.ofNullable(() => inner),
    ),
  });
  const required = struct("Outer", {
    items: list(
      1,
      ref.of(() => inner),
    ),
    one: ref(2, () => inner),
  });
  const bytes = encodeBinary(nullable, { items: [null, { a: "" }] });
  expect(decodeBinary(nullable, bytes)).toEqual({ ok: true, value: { items: [null, { a: "" }] } });
  const refused = { ok: false, failure: { code: "corrupt", message: "binary form: Inner is null" } };
  expect(decodeBinary(required, bytes)).toMatchObject(refused);
  // These bytes contain field 2 with an empty value.
  expect(decodeBinary(required, Uint8Array.of(2 * 4 + 2, 0))).toMatchObject(refused);
});

test("a number or a time that JSON cannot express is refused, whether it comes as JSON or in binary form", () => {
  const anything = struct("Noun", { a: durationNs(1) });
  const limited = [
    [struct("Noun", { a: int(1) }), 2 ** 53 - 1, "9007199254740993"],
    [struct("Noun", { a: instantMs(1) }), 9_223_372_036_854, "9999999999999999999999"],
    [struct("Noun", { a: timeMs(1) }), Date.UTC(9999, 11, 31), '"9999-12-31T23:59:59-10:00"'],
  ] as const;
  for (const [noun, largest, tooLarge] of limited) {
    expect(decodeBinary(noun, encodeBinary(noun, { a: largest }))).toEqual({ ok: true, value: { a: largest } });
    const bytes = encodeBinary(anything, { a: 2 ** 62 });
    expect(decodeBinary(noun, bytes)).toMatchObject({ ok: false, failure: { code: "corrupt" } });
    const parsed = parseJson(`{"A":${tooLarge}}`);
    expect(parsed.ok && decodeJson(noun, parsed.value)).toMatchObject({ ok: false });
  }
});

describe("JSON", () => {
  test("keeps numbers that a double cannot hold as their literals", () => {
    const parsed = parseJson('{"big": 9007199254740993, "same": 1e0, "small": 0.1, "long": 1.0000000000000000001}');
    if (!parsed.ok) throw new Error(parsed.failure.message);
    const { big, same, small, long } = parsed.value as Record<string, unknown>;
    expect([String(big), same, small, String(long)]).toEqual(["9007199254740993", 1, 0.1, "1.0000000000000000001"]);
  });

  test.each(["]]]]]]", '"]]]]]]', "]]]]]]\\"])("does not let the string %s hide deep nesting", (text) => {
    expect(parseJson(JSON.stringify([text, [[[[1]]]]]), { depthMax: 3 }).ok).toBe(false);
  });

  test.each(["1e999", "-1.5E+999", "1e-999"])("keeps %s, which is outside the range of a double", (literal) => {
    for (const text of [literal, `[${literal}]`, `[${literal} ]`, `[${literal},${literal}]`]) {
      const parsed = parseJson(text);
      expect(parsed.ok && String([parsed.value].flat()[0])).toBe(literal);
    }
  });

  test("refuses a number that is too large for a float field", () => {
    const Measured = struct("Measured", { value: float(1) });
    expect(decodeJson(Measured, { Value: new ExactNumber("1e999") }).ok).toBe(false);
  });

  test("agrees with JSON.parse on every value that a double can hold", () => {
    fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const padded = `[${JSON.stringify(value)},1234567890123456789012]`;
        const parsed = parseJson(padded);
        expect(parsed.ok && (parsed.value as unknown[])[0]).toEqual(JSON.parse(JSON.stringify(value)));
      }),
    );
  });

  test.each(["", "{", '{"a" 1}', "[1,]", "nul", '"\\x"'])("refuses %j without throwing", (text) => {
    expect(parseJson(text)).toMatchObject({ failure: { code: "bad_request" } });
  });

  test("reads only the first value, and ignores what follows it", () => {
    expect(parseJson("01a")).toEqual({ ok: true, value: 0 });
  });

  test("refuses values that are nested too deeply", () => {
    expect(parseJson("[".repeat(100_000))).toMatchObject({ ok: false });
  });

  test("is indented exactly as JSON.stringify does it", () => {
    fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        expect(indentJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 4));
      }),
    );
  });
});

test("times survive formatting and parsing, and the zero time is written as the year 1", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 4e12 }), (timeMs) => {
      expect(parseTime(formatTime(timeMs))).toBe(timeMs);
    }),
  );
  expect([
    formatTime(0),
    parseTime("0001-01-01T00:00:00Z"),
    parseTime("2026-02-30"),
    parseTime("2026-02-30T00:00:00Z"),
    parseTime("2026-04-31T00:00:00Z"),
    formatTime(1_700_000_000_120),
  ]).toEqual(["0001-01-01T00:00:00Z", 0, undefined, undefined, undefined, "2023-11-14T22:13:20.12Z"]);
});

test("messages that share a buffer do not overwrite each other", () => {
  const Note = struct("Note", { content: text(1) });
  const notes = Array.from({ length: 300 }, (_, at) => ({ content: `${at}`.repeat(at * 3) }));
  const messages = notes.map((note) => encodeShortLived(Note, note));
  expect(messages.map((bytes) => decodeBinary(Note, bytes))).toEqual(notes.map((value) => ({ ok: true, value })));
});

test("a number with endless padding is refused", () => {
  expect(() => new ByteReader(Uint8Array.of(...Array<number>(200).fill(0x80), 0)).int()).toThrow("over 2^63");
});
