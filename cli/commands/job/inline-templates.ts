import { err, product, type Result } from "#core/base";
import type { Context } from "#cli/shell";
import { type ReadJob, readJob } from "./job-file.ts";

/** Reads a job file and checks the templates in it, which would otherwise fail only on a node. */
export async function readJobWithTemplates(context: Context, path: string): Promise<Result<ReadJob>> {
  const read = await readJob(context, path);
  if (!read.ok || context.program === product.compatibleName) return read;
  const errors: string[] = [];
  for (const group of read.value.job.taskGroups ?? [])
    for (const task of group.tasks ?? [])
      for (const block of task.templates ?? []) {
        if (!block.embeddedTmpl || block.sourcePath) continue;
        const { checkInline } = await import("#cli/commands/template");
        const { text, isFatal } = checkInline(block);
        const report = `In the data of a template of task "${task.name}" in group "${group.name}":\n${text}`;
        if (isFatal) errors.push(report);
        else if (text !== "") context.io.err(`${report}\n`);
      }
  return errors.length === 0
    ? read
    : err("invalid", `Error parsing job file from ${path}:\n${errors.join("\n")}`.trimEnd());
}
