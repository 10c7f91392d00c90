import { renderJobDiff } from "#core/diff";
import type { JobDiff } from "#core/model";

/** Shows the differences between two versions as `job plan` prints them. */
export function Diff({ diff }: { readonly diff: JobDiff }) {
  const lines = renderJobDiff(diff).trimEnd().split("\n");
  return (
    <pre class="text">
      {lines.map((line, at) => (
        <span key={at} class={toneOfLine(line.trimStart())}>
          {line}
        </span>
      ))}
    </pre>
  );
}

/** A changed block only contains the changes, so only changed values get a colour. */
function toneOfLine(line: string): string | undefined {
  if (line.startsWith("+/- ")) return line.includes('" => "') ? "warn" : undefined;
  return line.startsWith("+ ") ? "good" : line.startsWith("- ") ? "bad" : undefined;
}
