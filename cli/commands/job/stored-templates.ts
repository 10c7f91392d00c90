import { err, failure, ok, type Result } from "#core/base";
import { Variable } from "#core/model";
import { type Context, fail } from "#cli/shell";

const FOLDER = "nomad/job-templates";

function storeHint({ program }: Context, name: string): { readonly hint: string } {
  return { hint: `store a job file with \`${program} var put ${FOLDER}/${name} template=@FILE\`` };
}

export async function listTemplates(context: Context): Promise<number> {
  const listed = await context.api.list("variables.list", Variable, { query: { prefix: `${FOLDER}/` } });
  if (!listed.ok) return fail(context, "Error retrieving job templates: ", listed.failure);
  if (listed.value.length === 0)
    return fail(context, "", failure("not_found", `No variables in ${FOLDER}`, storeHint(context, "NAME")));
  context.io.out(`Use ${context.program} job init -template=<name> with one of these names:\n`);
  for (const { path } of listed.value) context.io.out(`  ${path.slice(FOLDER.length + 1)}\n`);
  return 0;
}

export async function readTemplate(context: Context, name: string): Promise<Result<string>> {
  const path = `${FOLDER}/${name}`;
  const read = await context.api.read("variable.read", Variable, { params: { path } });
  if (!read.ok && read.failure.code !== "not_found") return read;
  const text = read.ok ? read.value.items?.["template"] : undefined;
  if (text !== undefined) return ok(text);
  return err("not_found", `There is no variable ${path} with an item "template"`, storeHint(context, name));
}
