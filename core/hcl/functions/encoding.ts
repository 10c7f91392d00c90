import { fromBase64, toBase64, utf8Encode } from "#core/base";
import { FunctionFault, type HclFunction } from "../scope.ts";
import { dynamicType } from "../type.ts";
import { listValue, objectValue, stringValue, type Value } from "../value.ts";
import { aString, define, textOf } from "./define.ts";
import { inPieces, made } from "./strings.ts";

/** Decodes UTF-8. The result is undefined if the bytes are malformed. */
export function strictUtf8(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

export function decodeBase64(text: string): string {
  const bytes = fromBase64(text);
  if (bytes === undefined) throw new FunctionFault("failed to decode base64 data", 0);
  const decoded = strictUtf8(bytes);
  if (decoded === undefined)
    throw new FunctionFault("the result of decoding the provided string is not valid UTF-8", 0);
  return decoded;
}

function urlEncode(text: string): string {
  return inPieces(text, (character) => {
    if (/[A-Za-z0-9\-_.~]/.test(character)) return character;
    if (character === " ") return "+";
    return Array.from(utf8Encode(character), (byte) => `%${byte.toString(16).toUpperCase().padStart(2, "0")}`).join("");
  });
}

/** Reads CSV as RFC 4180 defines it. A quoted field may contain line breaks. */
function csvRows(text: string): string[][] {
  const rows: string[][] = [];
  const field = /(?:"((?:[^"]|"")*)"|([^",\r\n]*))(,|\r?\n|$)/y;
  let row: string[] = [];
  while (field.lastIndex < text.length) {
    const match = field.exec(text);
    if (match === null) throw new FunctionFault(`CSV parse error on line ${rows.length + 1}: a bare " in a field`, 0);
    row.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? "");
    if (match[3] === ",") {
      if (field.lastIndex >= text.length) row.push("");
      else continue;
    }
    if (row.length > 1 || row[0] !== "") rows.push(row);
    row = [];
  }
  return rows;
}

function decodeCsv(text: string): Value {
  const [header, ...rows] = csvRows(text);
  if (header === undefined) throw new FunctionFault("missing header line", 0);
  if (new Set(header).size < header.length) throw new FunctionFault("duplicate column name in the header line", 0);
  const objects = rows.map((row, index) => {
    if (row.length !== header.length)
      throw new FunctionFault(`CSV parse error on line ${index + 2}: wrong number of fields`, 0);
    return objectValue(header.map((name, column) => [name, stringValue(row[column] ?? "")] as const));
  });
  return listValue(objects, dynamicType);
}

export const encodingFunctions: ReadonlyMap<string, HclFunction> = new Map<string, HclFunction>([
  ["base64encode", define([aString("str")], ([text], budget) => made(toBase64(utf8Encode(textOf(text))), budget))],
  ["base64decode", define([aString("str")], ([text], budget) => made(decodeBase64(textOf(text)), budget))],
  ["urlencode", define([aString("str")], ([text], budget) => made(urlEncode(textOf(text)), budget))],
  [
    "csvdecode",
    define([aString("str")], ([text], budget) => {
      budget.step(textOf(text).length >> 2);
      return decodeCsv(textOf(text));
    }),
  ],
]);
