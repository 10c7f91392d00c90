import { type Command, jsonAndTemplateFlags } from "#cli/shell";
import { showTemplates } from "./templates.ts";

export const command: Command = {
  path: ["alloc", "template", "status"],
  summary: "Display the templates of an allocation",
  usage: "[options] <allocation> [task]",
  help: `Shows for each template when it was rendered, why it last changed, and its sources with their
versions and leases. The values of the sources are never shown.`,
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run: (context) => showTemplates(context, "allocation.templates"),
};
