import { type TemplateSource, TemplateStatus } from "#core/model";
import { encodeJsonList } from "#core/wire";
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
  const timeText: TimeText = (timeMs) => (timeMs === 0 ? "" : ago(timeMs, context.nowMs()));
  const texts = templates.value.map((template) => templateText(template, timeText));
  context.io.out(`${texts.join("\n\n") || "No pending or running task has templates"}\n`);
  return code;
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
