import { readFileSync } from "node:fs";
import { join } from "node:path";

type Kind = "api" | "cli" | "plan";

/** An answer that differs from the recording on purpose. It needs a reason, and a pattern that it must match. */
interface OwnAnswer {
  readonly kind: Kind;
  readonly case: string;
  readonly step: string;
  readonly reason: string;
  readonly pattern: string;
}

const path = join(import.meta.dirname, "../lists/ours.json");

export function ownAnswers(): readonly OwnAnswer[] {
  return JSON.parse(readFileSync(path, "utf8")) as OwnAnswer[];
}

/** Whether `lists/ours.json` allows this answer as an intentional difference from the recording. */
export function isOurs(kind: Kind, name: string, step: string, answer: string): boolean {
  return ownAnswers().some(
    (own) => own.kind === kind && own.case === name && own.step === step && new RegExp(own.pattern, "s").test(answer),
  );
}

const MISSING_FEATURE = /^\* Job\..*: Drover \S+ (?:does not support "|has no driver ").*$/;

/** Removes the warnings about features that are not built yet, because no recording contains them. */
export function withoutMissingFeatures(text: string): string {
  return text.replace(
    /(?:Job Warnings:\n)?(\d+) warnings?:\n\n((?:\* .*(?:\n|$))+)\n?/g,
    (whole, count, list: string) => {
      const lines = list.trimEnd().split("\n");
      const kept = lines.filter((line) => !MISSING_FEATURE.test(line));
      if (kept.length === lines.length) return whole;
      if (kept.length === 0) return "";
      const left = Number(count) - (lines.length - kept.length);
      return whole
        .replace(list.trimEnd(), kept.join("\n"))
        .replace(/\d+ warnings?/, `${left} warning${left === 1 ? "" : "s"}`);
    },
  );
}

/** Says whether an answer differs from the recording only by warnings about missing features. */
export function isOnlyMissingFeatures(differences: readonly string[], answer: string): boolean {
  return differences.every((difference) => {
    const expected = /^\$\.Warnings: expected (".*"), got "/.exec(difference)?.[1];
    if (expected === undefined) return false;
    const { Warnings } = JSON.parse(answer) as { readonly Warnings: string };
    return withoutMissingFeatures(Warnings) === JSON.parse(expected);
  });
}
