import { failure } from "#core/base";
import { AllocListStub, type TemplateSource, TemplateStatus } from "#core/model";
import { encodeJsonList } from "#core/wire";
import { findJobToChange } from "#cli/commands/job";
import { ago, columns, keyValues } from "#cli/render";
import { type Context, fail, failUsage, showFormatted, wantsFormatted } from "#cli/shell";
import { chooseAllocation } from "./find.ts";

const NOT_CURRENT = 2;

type TimeText = (timeMs: number) => string;

export async function showTemplates(
  context: Context,
  endpoint: "allocation.templates" | "allocation.templates.render",
): Promise<number> {
  const [wanted, task = ""] = context.args;
  if (wanted === undefined || context.args.length > 2)
    return failUsage(context, "This command takes one or two arguments: <allocation> [task]");
  const alloc = await chooseAllocation(context, wanted);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const { id, namespace } = alloc.value;
  const renders = endpoint === "allocation.templates.render";
  const templates = await context.api.list(endpoint, TemplateStatus, { params: { id }, query: { namespace, task } });
  if (!templates.ok) return fail(context, `Error ${renders ? "rendering" : "querying"} templates: `, templates.failure);
  const code = renders && !templates.value.every(isCurrent) ? NOT_CURRENT : 0;
  if (wantsFormatted(context))
    return (await showFormatted(context, encodeJsonList(TemplateStatus, templates.value))) || code;
  context.io.out(`${templatesText(context, templates.value)}\n`);
  return code;
}

/** Renders the templates of each running allocation of a job in turn. A failure in one does not stop the others. */
export async function renderInJob(context: Context): Promise<number> {
  const [wanted, task = ""] = context.args;
  if (wanted === undefined || context.args.length > 2)
    return failUsage(context, "This command takes one or two arguments: <job> [task]");
  const job = await findJobToChange(context, wanted);
  if (!job.ok) return fail(context, "", job.failure);
  const { id: jobId, namespace } = job.value;
  const all = await context.api.list("job.allocations", AllocListStub, { params: { id: jobId }, query: { namespace } });
  if (!all.ok) return fail(context, "Error querying allocations: ", all.failure);
  const running = all.value.filter(
    ({ clientStatus, taskStates }) =>
      clientStatus === "running" && (task === "" || Object.hasOwn(taskStates ?? {}, task)),
  );
  if (running.length === 0) {
    const message = `Job ${JSON.stringify(jobId)} has no running allocation${task && ` with the task ${JSON.stringify(task)}`}`;
    return fail(
      context,
      "",
      failure("not_found", message, { hint: `\`drover job allocs ${jobId}\` lists its allocations` }),
    );
  }
  const members: string[] = [];
  let code = 0;
  for (const { id } of running) {
    const options = { params: { id }, query: { namespace, task } };
    const templates = await context.api.list("allocation.templates.render", TemplateStatus, options);
    if (!templates.ok) {
      code = fail(context, `Error rendering templates of allocation ${id}: `, templates.failure);
      continue;
    }
    if (!templates.value.every(isCurrent)) code ||= NOT_CURRENT;
    if (wantsFormatted(context))
      members.push(`${JSON.stringify(id)}:${encodeJsonList(TemplateStatus, templates.value)}`);
    else context.io.out(`==> Allocation ${id}\n${templatesText(context, templates.value)}\n\n`);
  }
  return wantsFormatted(context) ? (await showFormatted(context, `{${members.join(",")}}`)) || code : code;
}

function templatesText(context: Context, templates: readonly TemplateStatus[]): string {
  const timeText: TimeText = (timeMs) => (timeMs === 0 ? "" : ago(timeMs, context.nowMs()));
  const texts = templates.map((template) => templateText(template, timeText));
  return texts.join("\n\n") || "No pending or running task has templates";
}

function isCurrent({ state, sources }: TemplateStatus): boolean {
  return state === "current" && (sources ?? []).every((source) => source.state === "current");
}

function templateText(template: TemplateStatus, timeText: TimeText): string {
  const { changeTimeMs, changeReason, sourceCount } = template;
  const facts = keyValues([
    ["Task", template.task],
    ["Destination", template.destination],
    ["Language", template.language],
    ["Change Mode", template.changeMode],
    ["State", template.state],
    ["Last Rendering", timeText(template.renderTimeMs)],
    ["Last Change", changeTimeMs ? `${timeText(changeTimeMs)}: ${changeReason}` : ""],
  ]);
  const sources = sourceCount === 0 ? "" : sourcesText(template.sources ?? [], sourceCount, timeText);
  return [facts, template.warning, sources].filter((text) => text !== "").join("\n\n");
}

function sourcesText(sources: readonly TemplateSource[], count: number, timeText: TimeText): string {
  const rows = sources.map((source) => [
    source.name,
    source.state,
    source.version,
    timeText(source.receiveTimeMs),
    `${source.leaseEvent} ${timeText(source.leaseEventTimeMs)}`.trim(),
    timeText(source.leaseEndTimeMs),
  ]);
  return [
    columns([["Source", "State", "Version", "Received", "Next Event", "Lease Ends"], ...rows]),
    ...(count > sources.length ? [`and ${count - sources.length} more`] : []),
    ...sources.filter(({ problem }) => problem !== "").map(({ name, problem }) => `${name}: ${problem}`),
  ].join("\n");
}
