import { product } from "#core/base";
import { JobExplanation } from "#core/model";
import { obstaclesText } from "#cli/render";
import { type Context, hint, nameRegion } from "#cli/shell";

interface JobName {
  readonly id: string;
  readonly namespace: string;
}

/** Points to the command that explains why a job does not run completely. */
export function hintAtWhy(context: Context, job: JobName): void {
  hint(context, `\`${whyCommand(job)}\` says what keeps each node from taking the missing allocations`);
}

/**
 * Prints the obstacles that `job why` finds now. It prints nothing if the program was invoked as `nomad`, because
 * scripts expect Nomad's output.
 */
export async function showObstacles(context: Context, job: JobName): Promise<void> {
  const { api, io, program } = context;
  if (program === product.compatibleName) return;
  const explained = await api.read("job.why", JobExplanation, {
    params: { id: job.id },
    query: { namespace: job.namespace },
  });
  if (!explained.ok) return hintAtWhy(context, job);
  for (const { kind, message, remedy } of explained.value.waits ?? [])
    if (kind === "quota") io.err(`\n${message}\n${nameRegion(remedy, api.region)}\n`);
  for (const group of explained.value.groups ?? []) io.err(`\n${nameRegion(obstaclesText(group), api.region)}\n`);
}

export function whyCommand(job: JobName): string {
  return jobCommand("why", job);
}

export function jobCommand(words: string, { id, namespace }: JobName): string {
  return `drover job ${words}${namespace === "default" || namespace === "" ? "" : ` -namespace ${namespace}`} ${id}`;
}
