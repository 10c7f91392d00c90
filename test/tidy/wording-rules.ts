import type { Finding } from "./finding.ts";
import type { Prose } from "./prose.ts";

const opening = /^\s*(Of|What|Who|Whoever|Those|How|Where|Which|Why)\b/;
/** Matches the punctuation that ends the first statement of a comment. */
const statementEnd = /[.:;](?:\s|$)/;
/** A clause that begins with one of these words has a verb of its own, which is not the main verb. */
const sideClause =
  /\b(?:before|once|where|if|unless|until|while|as far as|so that|since|when|whatever|(?:and|or) (?:what|who|whom|which|why|how))\b[^,]*/g;
const commonVerb = /^(?:is|are|was|were|has|have|had|does|do|did|may|must|can|cannot|will|would|could|should|might)$/;
/** After one of these words, a word that ends in -s is a plural noun and not a verb. */
const beforeNoun =
  /^(?:an?|the|its|their|th[ei]se|those|no|all|some|any|other|own|of|in|on|by|for|from|with|at|as|between|than|what|who|several|\S+'s?)$/i;
/** After these words a verb belongs to a clause ("a node that is down") or to the verb before it ("is to have"). */
const beforeSideVerb = /^(?:to|and|or|that|which|not)$/;

/**
 * Refuses a doc comment that begins with "What", "Of" or the like and is not a sentence: "What a node says." The rule
 * counts words that look like verbs. After "What" or "Who", the first verb belongs to the opening clause, so a full
 * sentence needs two.
 */
export function checkFragments(prose: Prose): Finding[] {
  const word = prose.isDoc ? opening.exec(prose.text)?.[1] : undefined;
  if (word === undefined) return [];
  const statement = (prose.text.trim().split(statementEnd)[0] as string).replaceAll(sideClause, "");
  if (countVerbs(statement) >= (word === "Of" ? 1 : 2)) return [];
  const message = `a comment that begins with "${word}" and has no main verb; write a sentence that names its subject`;
  return [{ rule: "fragment", path: prose.path, line: prose.lineAt(0), message }];
}

const comparison = /^\s*(?:The same|Does the same|Likewise)\b/;

/**
 * Refuses a doc comment such as "The same for gateways." The comment before it may change or be far away, so a comparison
 * must name the other declaration in backquotes: "The same as `goldenSnapshots`, but for gateways."
 */
export function checkComparisons(prose: Prose): Finding[] {
  const statement = prose.text.trim().split(statementEnd)[0] as string;
  if (!prose.isDoc || !comparison.test(prose.text) || statement.includes("`")) return [];
  const message = "a comment that compares without a name; write the name of the other declaration in backquotes";
  return [{ rule: "comparison", path: prose.path, line: prose.lineAt(0), message }];
}

function countVerbs(statement: string): number {
  const words = statement.split(/\s+/).map((word) => word.replaceAll(/[,()]/g, ""));
  return words.filter((word, at) => {
    const before = words[at - 1] ?? "";
    if (beforeSideVerb.test(before) || commonVerb.test(before)) return false;
    return commonVerb.test(word) || (/^[a-z]{2,}[^s\W]s$/.test(word) && !beforeNoun.test(before));
  }).length;
}
