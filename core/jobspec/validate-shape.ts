import { withEllipsis } from "#core/base";
import { type Problems, quoted, when } from "./problems.ts";

/** The maximum number of items in any one list or map. */
const FIELD_ITEMS_MAX = 10_000;
/** The maximum number of blocks in any one list or map. A block usually costs a node a file, a request or a timer. */
const FIELD_BLOCKS_MAX = 1024;
/** The maximum length of a string, which is that of the longest argument that Linux passes to a program. */
const FIELD_CHARACTERS_MAX = 128 * 1024;
const KEY_CHARACTERS_MAX = 4096;
const GROUP_BLOCKS_MAX = 5_000;
const GROUP_VALUES_MAX = 100_000;

/** The places of strings that carry data and may be as long as a job. */
const DATA = /^(?:tasks\.\d+\.)?(?:meta\.|env\.|templates\.\d+\.embeddedTmpl$)/;
const SHOWN_LENGTH = 100;

type Step = readonly [key: string, value: unknown];

/**
 * Limits every list, map and string in a job or group. It follows the values and not a list of fields, so that it also covers
 * the settings of all drivers and any field that is added later. Only the first oversized field is reported.
 */
export function shapeProblems(subject: string, owner: object): Problems {
  const total = { blocks: 0, values: 0 };
  const path: Step[] = [];
  const excess = (size: number, most: number, what: string): string | undefined =>
    size > most ? `${subject} may have at most ${most} ${what} ${placeOf(path)}, but has ${size}` : undefined;
  const visit = (value: unknown): string | undefined => {
    total.values++;
    if (typeof value === "string") {
      const problem = excess(value.length, FIELD_CHARACTERS_MAX, "characters in");
      return problem && DATA.test(path.map(([key]) => key).join(".")) ? undefined : problem;
    }
    if (typeof value !== "object" || value === null) return undefined;
    const entries = Object.entries(value);
    const blocks = entries.filter(([, item]) => isBlock(item)).length;
    total.blocks += blocks;
    let problem = excess(blocks, FIELD_BLOCKS_MAX, "blocks in") ?? excess(entries.length, FIELD_ITEMS_MAX, "items in");
    for (const [key, item] of entries) {
      problem ??= excess(key.length, KEY_CHARACTERS_MAX, "characters in a key of");
      if (problem !== undefined) break;
      path.push([key, item]);
      problem = visit(item);
      path.pop();
    }
    return problem;
  };
  const problem = visit(owner);
  if (problem !== undefined) return [problem];
  return when(
    [
      total.blocks > GROUP_BLOCKS_MAX,
      `${subject} may have at most ${GROUP_BLOCKS_MAX} blocks, including defaults, but has ${total.blocks}; split it`,
    ],
    [
      total.values > GROUP_VALUES_MAX,
      `${subject} may have at most ${GROUP_VALUES_MAX} values, including defaults, but has ${total.values}; split it`,
    ],
  );
}

function isBlock(value: unknown): value is { readonly name?: unknown } {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Describes a place in a form such as `tasks["web"].config.args[3]`. */
function placeOf(path: readonly Step[]): string {
  const steps = path.map(([key, value]) => {
    if (!/^\d+$/.test(key)) return `.${withEllipsis(key, SHOWN_LENGTH)}`;
    const name = isBlock(value) && value.name;
    return `[${name && typeof name === "string" ? quoted(withEllipsis(name, SHOWN_LENGTH)) : key}]`;
  });
  return steps.join("").slice(1);
}
