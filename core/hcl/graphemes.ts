/**
 * Splits a string into grapheme clusters, the characters that people see. It follows those rules of Unicode Annex 29
 * (https://unicode.org/reports/tr29/) that matter in job files: CR LF, combining marks, Hangul syllables, joined emoji,
 * skin tones and flags. `Intl.Segmenter` is not available to core.
 */

const cluster =
  /\r\n|\p{Regional_Indicator}{2}|[\u1100-\u115f]?[\uac00-\ud7a3\u1160-\u11a7][\u1160-\u11ff]*[\p{M}\u200d]*|\p{Extended_Pictographic}(?:[\p{M}\p{Emoji_Modifier}]*\u200d\p{Extended_Pictographic})*[\p{M}\p{Emoji_Modifier}\u200d]*|[^\r\n](?:[\p{M}\p{Emoji_Modifier}\u200c\u200d])*|[^]/gu;

const plain = /^[\x20-\x7e\t]*$/;

export function graphemes(text: string): string[] {
  return plain.test(text) ? text.split("") : (text.match(cluster) ?? []);
}

export function countGraphemes(text: string): number {
  return plain.test(text) ? text.length : graphemes(text).length;
}
