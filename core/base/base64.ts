const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

export function toBase64(bytes: Uint8Array): string {
  const pieces: string[] = [];
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const piece: string[] = [];
    const end = Math.min(at + PIECE_BYTES, bytes.length);
    for (let next = at; next < end; next += 3) piece.push(groupText(bytes, next));
    pieces.push(piece.join(""));
  }
  return pieces.join("");
}

/**
 * The number of bytes that are encoded in one piece. It must be a multiple of three, so that only the last piece has
 * padding.
 */
const PIECE_BYTES = 3072;

function groupText(bytes: Uint8Array, at: number): string {
  const [second, third] = [bytes[at + 1], bytes[at + 2]];
  const group = ((bytes[at] as number) << 16) | ((second ?? 0) << 8) | (third ?? 0);
  const [c, d] = [ALPHABET.charAt((group >> 6) & 63), ALPHABET.charAt(group & 63)];
  const start = ALPHABET.charAt(group >> 18) + ALPHABET.charAt((group >> 12) & 63);
  return start + (second === undefined ? "=" : c) + (third === undefined ? "=" : d);
}

/** Decodes base64 (RFC 4648, standard alphabet with padding). The result is undefined if the text is malformed. */
export function fromBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  const digits = text.replace(/(?<!=)=+$/, "");
  const bytes = new Uint8Array(Math.floor((digits.length * 3) / 4));
  let [group, bits, at] = [0, 0, 0];
  for (const digit of digits) {
    group = ((group << 6) | ALPHABET.indexOf(digit)) & 0xffffff;
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      bytes[at] = (group >> bits) & 255;
      at += 1;
    }
  }
  return bytes;
}
