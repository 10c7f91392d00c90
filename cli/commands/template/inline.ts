import type { TemplateDraft } from "#core/model";
import { checkTemplate, dialectOf, TemplateCache } from "#core/template";
import { explainProblem } from "./explain.ts";

/**
 * Describes the errors in the `data` of a template block. They are fatal if a node would fail to parse the template.
 * Otherwise they are warnings, because they may be in a branch that never runs.
 */
export function checkInline(block: TemplateDraft): { readonly text: string; readonly isFatal: boolean } {
  const source = block.embeddedTmpl ?? "";
  const delimiters = { left: block.leftDelim || "{{", right: block.rightDelim || "}}" };
  const template = {
    source,
    delimiters,
    file: block.destPath || "data",
    dialect: dialectOf("", source, delimiters.left),
  };
  const problems = checkTemplate(source, template);
  const isFatal = problems.length > 0 && !new TemplateCache().get(template).ok;
  const texts = problems.map((problem) => explainProblem(problem, source, isFatal ? "error" : "warning"));
  return { text: texts.join("\n"), isFatal };
}
