import type { Template } from "#core/model";

const CONSUL =
  "key keyExists keyOrDefault ls safeLs tree safeTree service connect services node nodes datacenters partitions " +
  "peerings exportedServices importedServices caRoots caLeaf";
const VAULT = "secret secrets pkiCert";

export const readsConsul = callsOneOf(CONSUL);
export const readsVault = callsOneOf(VAULT);

function callsOneOf(list: string): (template: Partial<Template>) => boolean {
  const names = new Set(list.split(" "));
  return ({ embeddedTmpl, leftDelim, rightDelim }) => {
    for (const word of wordsOfActions(embeddedTmpl ?? "", leftDelim || "{{", rightDelim || "}}"))
      if (names.has(word)) return true;
    return false;
  };
}

/**
 * Splits the actions of a template into comments, strings, names and single characters. The name of a field or variable
 * includes its `.` or `$`. This small lexer exists so that servers and commands need not load the template engine.
 */
function* wordsOfActions(source: string, left: string, right: string): Generator<string> {
  const word = /\/\*.*?(?:\*\/|$)|"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|`[^`]*`?|[$.]?[\w\u0080-\uffff]+|./sy;
  for (let at = source.indexOf(left); at >= 0; at = source.indexOf(left, word.lastIndex + right.length)) {
    word.lastIndex = at + left.length;
    while (word.lastIndex < source.length && !source.startsWith(right, word.lastIndex))
      yield word.exec(source)?.[0] ?? "";
  }
}
