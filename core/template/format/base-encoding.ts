import { bytesOfText } from "../values/bytes.ts";

const STANDARD = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const URL_SAFE = `${STANDARD.slice(0, 62)}-_`;
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/**
 * Encodes bytes as in RFC 4648. Each digit holds `bits` bits, and the result is padded to a multiple of `groupSize`
 * digits.
 */
function encodeBase(bytes: Uint8Array, alphabet: string, bits: number, groupSize: number): string {
  let result = "";
  let [value, held] = [0, 0];
  for (const byte of bytes) {
    value = ((value << 8) | byte) & 0xffff;
    held += 8;
    while (held >= bits) {
      held -= bits;
      result += alphabet.charAt((value >> held) & ((1 << bits) - 1));
    }
  }
  if (held > 0) result += alphabet.charAt((value << (bits - held)) & ((1 << bits) - 1));
  return result.padEnd(Math.ceil(result.length / groupSize) * groupSize, "=");
}

/** Decodes bytes as in RFC 4648. If the input is invalid, returns the index of the first wrong character instead. */
function decodeBase(encoded: string, alphabet: string, bits: number, groupSize: number): Uint8Array | number {
  const clean = encoded.replace(/[\r\n]/g, "");
  const digits = clean.replace(/(?<!=)=+$/, "");
  const wrong = Array.from(digits).findIndex((digit) => !alphabet.includes(digit));
  if (wrong !== -1) return wrong;
  if (clean.length % groupSize !== 0) return clean.length - (clean.length % groupSize);
  const bytes: number[] = [];
  let [value, held] = [0, 0];
  for (const digit of digits) {
    value = ((value << bits) | alphabet.indexOf(digit)) & 0xffff;
    held += bits;
    if (held >= 8) {
      held -= 8;
      bytes.push((value >> held) & 255);
    }
  }
  return Uint8Array.from(bytes);
}

export const base64Encode = (value: string): string => encodeBase(bytesOfText(value), STANDARD, 6, 4);
export const base64OfBytes = (bytes: Uint8Array): string => encodeBase(bytes, STANDARD, 6, 4);
export const base64UrlEncode = (value: string): string => encodeBase(bytesOfText(value), URL_SAFE, 6, 4);
export const base32Encode = (value: string): string => encodeBase(bytesOfText(value), BASE32, 5, 8);

/** Decodes a string. If it is malformed, returns the error message of Go's decoders instead of the bytes. */
export function decodeBytes(encoded: string, kind: "base64" | "base64url" | "base32"): Uint8Array | string {
  const isBase32 = kind === "base32";
  const alphabet = isBase32 ? BASE32 : kind === "base64" ? STANDARD : URL_SAFE;
  const decoded = decodeBase(encoded, alphabet, isBase32 ? 5 : 6, isBase32 ? 8 : 4);
  if (typeof decoded !== "number") return decoded;
  return `illegal ${isBase32 ? "base32" : "base64"} data at input byte ${decoded}`;
}
