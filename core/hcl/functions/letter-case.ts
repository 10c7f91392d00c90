/**
 * These functions apply Unicode's simple case mapping, which turns one character into one character. JavaScript only
 * offers the full mapping, in which `ß` becomes `SS`.
 */

function isOneCharacter(text: string): boolean {
  return text.length === ((text.codePointAt(0) ?? 0) > 0xffff ? 2 : 1);
}

export function simpleLower(character: string): string {
  return character === "İ" ? "i" : character.toLowerCase();
}

/** Maps digraphs and Greek letters with an iota subscript from lower case to their special title case. */
const titleLetters: ReadonlyMap<string, string> = new Map(
  Array.from("ǅǈǋǲᾈᾉᾊᾋᾌᾍᾎᾏᾘᾙᾚᾛᾜᾝᾞᾟᾨᾩᾪᾫᾬᾭᾮᾯᾼῌῼ", (letter) => [letter.toLowerCase(), letter]),
);

export function simpleUpper(character: string): string {
  const full = character.toUpperCase();
  return isOneCharacter(full) ? full : (titleLetters.get(character) ?? character);
}

export function simpleTitle(character: string): string {
  // Georgian has capital letters, but it does not begin words with them.
  if (character >= "\u10d0" && character <= "\u10ff") return character;
  return titleLetters.get(character.toLowerCase()) ?? simpleUpper(character);
}
