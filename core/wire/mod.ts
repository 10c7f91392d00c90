/**
 * Converts nouns (the types declared with `core/schema`) to and from JSON and the binary form. JSON follows the
 * conventions of Go's encoding/json. Field names are spelt as in Go, by one rule and a table of exceptions. The binary
 * form is Drover's own and identifies fields by their numbers.
 */
export { decodeBinary, encodeBinary, encodeShortLived, readBinary, writeBinary } from "./binary.ts";
export { ByteReader, ByteWriter, Slab } from "./byte-stream.ts";
export { decodeJson, jsonReader, jsonReaderOfType } from "./json-decode.ts";
export {
  encodeJson,
  encodeJsonDraft,
  encodeJsonList,
  encodeJsonWithSecrets,
  encodeValue,
  jsonText,
} from "./json-encode.ts";
export { hasMoreJsonValues, nestsDeeperThan, parseJson } from "./json-parse.ts";
export { indentedParts, indentJson } from "./json-indent.ts";
export { fieldsOf, wireName, wireNameIn } from "./names.ts";
export { formatTime, INSTANT_MAX_MS, parseTime } from "./time.ts";
