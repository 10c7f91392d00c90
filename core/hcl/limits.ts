/** A source may have at most this many UTF-16 units. */
const TEXT_UNITS_MAX = 2 * 1024 * 1024;
/**
 * A source may have at most this many tokens, including parts of templates. A job file of one megabyte has about
 * 200,000.
 */
const TOKENS_MAX = 300_000;
/** Blocks, brackets, templates and operators may be nested at most this deeply. */
const NESTING_MAX = 200;
/** Evaluation may visit nodes and create items at most this many times, plus once for each character of the file. */
const STEPS_MAX = 400_000;
/** A value may contain at most this many values. A part that occurs several times counts each time. */
const VALUE_WEIGHT_MAX = 1_000_000;
/** The strings that an evaluation creates may have at most this many UTF-16 units in total. */
const STRING_UNITS_MAX = 8 * 1024 * 1024;

/** Limits the cost of reading HCL source. Source that exceeds a limit is refused with a diagnostic, never truncated. */
export const limits = {
  textLength: TEXT_UNITS_MAX,
  tokens: TOKENS_MAX,
  nesting: NESTING_MAX,
  steps: STEPS_MAX,
  valueWeight: VALUE_WEIGHT_MAX,
  stringUnits: STRING_UNITS_MAX,
} as const;
