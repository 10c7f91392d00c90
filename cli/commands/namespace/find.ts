import { type Result } from "#core/base";
import { Namespace } from "#core/model";
import { chooseByName, type Context } from "#cli/shell";

/** Finds the namespace named `prefix`, or else the only one whose name begins with `prefix`. */
export async function findNamespace({ api }: Context, prefix: string): Promise<Result<Namespace>> {
  const listed = await api.list("namespaces.list", Namespace, { query: { prefix } });
  return listed.ok ? chooseByName("Namespace", prefix, listed.value) : listed;
}
