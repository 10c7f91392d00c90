import { hmac } from "@noble/hashes/hmac.js";
import { md5 } from "@noble/hashes/legacy.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { toHex } from "#core/base";
import type { TemplateFunction } from "../evaluation/function.ts";
import { base64Encode, base64UrlEncode, decodeBytes } from "../format/base-encoding.ts";
import { JsonFault, readJson } from "../format/json-read.ts";
import { EncodeFault, type JsonStyle, writeJson } from "../format/json-write.ts";
import { writeToml } from "../format/toml-write.ts";
import { readYaml, YamlFault } from "../format/yaml-read.ts";
import { writeYaml } from "../format/yaml-write.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { bytesOfText, textOfBytes } from "../values/bytes.ts";
import { GoMap, intOf, type Value, yamlMap } from "../values/value.ts";
import { group, text } from "./define.ts";

const declare = group("Encoding");

function decoded(encoded: string, kind: "base64" | "base64url", name: string): string {
  const found = decodeBytes(encoded, kind);
  return typeof found === "string" ? refuse(`${name}: ${found}`) : textOfBytes(found);
}

function json(name: string, style: JsonStyle) {
  const form = `${style.indent === "" ? "" : "indented "}JSON${style.escapesHtml ? "" : " without escapes for HTML"}`;
  return declare(name, "any", "string", `writes a value as ${form}`, ([value], session) =>
    encoded(name, session, () => writeJson(value, style)),
  );
}

function encoded(name: string, session: Session, write: () => string): string {
  try {
    const made = write();
    session.step(made.length >> 4);
    return made;
  } catch (error) {
    if (error instanceof EncodeFault) return refuse(`${name}: ${error.message}`);
    throw error;
  }
}

/**
 * Parses JSON. An empty string is not an error but gives an empty map. The other parse functions likewise return an
 * empty map, false or 0, as they do in Nomad's templates.
 */
export function parseJson(source: string, session: Session): Value {
  session.step(source.length >> 4);
  if (source === "") return new GoMap();
  try {
    return readJson(source);
  } catch (error) {
    if (error instanceof JsonFault) return refuse(error.message);
    throw error;
  }
}

function parseYaml(source: string, session: Session): Value {
  session.step(source.length >> 2);
  if (source === "") return new GoMap(yamlMap);
  try {
    return readYaml(source);
  } catch (error) {
    if (error instanceof YamlFault) return refuse(error.message);
    throw error;
  }
}

const booleans: ReadonlyMap<string, boolean> = new Map(
  Object.entries({
    ...Object.fromEntries(["1", "t", "T", "TRUE", "true", "True"].map((word) => [word, true])),
    ...Object.fromEntries(["0", "f", "F", "FALSE", "false", "False"].map((word) => [word, false])),
  }),
);

function parseBool(source: string): boolean {
  if (source === "") return false;
  return (
    booleans.get(source) ?? refuse(`parseBool: strconv.ParseBool: parsing ${JSON.stringify(source)}: invalid syntax`)
  );
}

const floatForm = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?$/;

export function floatOf(source: string): number | undefined {
  if (floatForm.test(source)) return Number(source);
  if (/^[-+]?(?:inf|infinity)$/i.test(source))
    return source.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return /^nan$/i.test(source) ? Number.NaN : undefined;
}

function parseFloat(source: string): number {
  if (source === "") return 0;
  return floatOf(source) ?? refuse(`parseFloat: strconv.ParseFloat: parsing ${JSON.stringify(source)}: invalid syntax`);
}

/** Parses a decimal integer. Errors are worded like those of Go's `strconv` package, after the given prefix. */
export function parseInteger(source: string, isUnsigned: boolean, prefix: string): Value {
  const type = isUnsigned ? "uint64" : "int64";
  if (source === "") return intOf(type, 0n);
  const call = isUnsigned ? "ParseUint" : "ParseInt";
  const wrong = (why: string): never => refuse(`${prefix}strconv.${call}: parsing ${JSON.stringify(source)}: ${why}`);
  if (!(isUnsigned ? /^\d+$/ : /^[-+]?\d+$/).test(source)) return wrong("invalid syntax");
  const value = BigInt(source.replace(/^\+/, ""));
  const isOut = isUnsigned ? value >= 2n ** 64n : value >= 2n ** 63n || value < -(2n ** 63n);
  return isOut ? wrong("value out of range") : intOf(type, value);
}

export const encodingFunctions: readonly TemplateFunction[] = [
  declare("base64Encode", "string", "string", "encodes a string as base64", ([value]) => base64Encode(text(value))),
  declare("base64Decode", "string", "string", "decodes base64", ([value]) =>
    decoded(text(value), "base64", "base64Decode"),
  ),
  declare("base64URLEncode", "string", "string", "encodes a string as base64 for URLs", ([value]) =>
    base64UrlEncode(text(value)),
  ),
  declare("base64URLDecode", "string", "string", "decodes base64 for URLs", ([value]) =>
    decoded(text(value), "base64url", "base64URLDecode"),
  ),
  declare("md5sum", "string", "string", "the MD5 hash in hexadecimal", ([value]) =>
    toHex(md5(bytesOfText(text(value)))),
  ),
  declare("sha256Hex", "string", "string", "the SHA-256 hash in hexadecimal", ([value]) =>
    toHex(sha256(bytesOfText(text(value)))),
  ),
  declare(
    "hmacSHA256Hex",
    "string; string",
    "string",
    "the HMAC-SHA-256 of a message and a key, in hexadecimal",
    ([message, key]) => toHex(hmac(sha256, bytesOfText(text(key)), bytesOfText(text(message)))),
  ),
  json("toJSON", { escapesHtml: true, indent: "" }),
  json("toJSONPretty", { escapesHtml: true, indent: "  " }),
  json("toUnescapedJSON", { escapesHtml: false, indent: "" }),
  json("toUnescapedJSONPretty", { escapesHtml: false, indent: "  " }),
  declare("toTOML", "any", "string", "writes a value as TOML", ([value], session) =>
    encoded("toTOML", session, () => writeToml(value).trim()),
  ),
  declare("toYAML", "any", "string", "writes a value as YAML", ([value], session) =>
    encoded("toYAML", session, () => writeYaml(value).trim()),
  ),
  declare("parseJSON", "string", "any", "parses JSON; all numbers become float64", ([source], session) =>
    parseJson(text(source), session),
  ),
  declare("parseYAML", "string", "any", "parses YAML", ([source], session) => parseYaml(text(source), session)),
  declare("parseBool", "string", "bool", "parses a boolean", ([source]) => parseBool(text(source))),
  declare("parseFloat", "string", "float64", "parses a floating-point number", ([source]) => parseFloat(text(source))),
  declare("parseInt", "string", "int64", "parses an integer", ([source]) =>
    parseInteger(text(source), false, "parseInt: "),
  ),
  declare("parseUint", "string", "uint64", "parses an unsigned integer", ([source]) =>
    parseInteger(text(source), true, "parseUint: "),
  ),
];
