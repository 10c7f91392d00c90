import type { EnforcementLevel } from "#core/model";

/** Names a part of a job. `block` is the path of a block or an argument in the job file, such as `config.image`. */
interface Part {
  readonly group: string | undefined;
  readonly task: string | undefined;
  readonly block?: string;
}

/** A rule that a job does not meet, or that could not be evaluated. */
export interface Violation extends Partial<Part> {
  /** The rule is missing if the policy as a whole could not be evaluated. */
  readonly rule?: string;
  readonly message: string;
}

export interface PolicyViolation extends Violation {
  readonly policy: string;
  readonly level: EnforcementLevel;
}

export interface AdmissionVerdict {
  readonly refusing: readonly PolicyViolation[];
  readonly overridden: readonly PolicyViolation[];
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export function admissionVerdict(violations: readonly PolicyViolation[], overrides: boolean): AdmissionVerdict {
  const at = (wanted: EnforcementLevel): PolicyViolation[] => violations.filter(({ level }) => level === wanted);
  const overridden = overrides ? at("soft-mandatory") : [];
  const refusing = [...at("hard-mandatory"), ...(overrides ? [] : at("soft-mandatory"))];
  const warnings = [...overridden.map((each) => `${policyText(each)} (overridden)`), ...at("advisory").map(policyText)];
  return { refusing, overridden, errors: refusing.map(policyText), warnings };
}

function policyText(violation: PolicyViolation): string {
  const separator = violation.rule === undefined ? ":" : ",";
  return `${violation.level} policy "${violation.policy}"${separator} ${violationText(violation)}`;
}

/** Formats a violation as one line, which `withPlaces` can read again. */
export function violationText({ rule, group, task, block, message }: Violation): string {
  if (rule === undefined) return message;
  const names = Object.entries({ rule, group, task }).filter(([, name]) => name !== undefined);
  const subject = names.map(([kind, name]) => `${kind} ${JSON.stringify(name)}`).join(", ");
  return `${subject}${block === undefined ? "" : `, ${block}`}: ${message}`;
}

const QUOTED = String.raw`"(?:[^"\\\x00-\x1f]|\\["\\bfnrt]|\\u[\da-f]{4})*"`;
const LINE = new RegExp(
  String.raw`(?:(?:[a-z-]{1,20} policy "[\w-]+", )?rule "[\w-]+"|Autoscaler(?=, group ))(?:, group (${QUOTED}))?(?:, task (${QUOTED}))?(?:, ((?:[\w.-]|\[${QUOTED}\])+))?: .*`,
  "g",
);

/**
 * Prefixes each violation in `text`, and each problem of a scaling policy, with its position in the job file. They are
 * parsed from the text because only the command line has the file, and Nomad's API returns them as plain strings.
 */
export function withPlaces(text: string, placeOf: (part: Part) => string): string {
  return text.replaceAll(LINE, (line, group?: string, task?: string, block?: string) => {
    const part = { group: unquoted(group), task: unquoted(task), ...(block !== undefined && { block }) };
    return `${placeOf(part)}: ${line}`;
  });
}

function unquoted(name: string | undefined): string | undefined {
  return name === undefined ? undefined : (JSON.parse(name) as string);
}
