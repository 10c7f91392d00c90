import { type Command, jsonAndTemplateFlags } from "#cli/shell";
import { renderInJob, showTemplates } from "./templates.ts";

export const command: Command = {
  path: ["alloc", "template", "render"],
  summary: "Render the templates of an allocation now",
  usage: "[options] <allocation> [task]",
  help: `Rereads files and any secrets that have no lease, and renders the templates without waiting for
their quiet period. If the result of a template changes, its change_mode applies.
The exit code is 2 if a template is not up to date afterwards.`,
  usesApi: true,
  flags: [
    { name: "job", type: "bool", help: "The argument is a job. Renders in all of its running allocations." },
    ...jsonAndTemplateFlags,
  ],
  run: (context) =>
    context.flags.bool("job") ? renderInJob(context) : showTemplates(context, "allocation.templates.render"),
};
