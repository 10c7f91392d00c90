import type { Context, Flag } from "#cli/shell";

export const NAME_USAGE = "This command takes two arguments: <kind> <name>";

export const entryNameFlags: readonly Flag[] = [
  { name: "kind", type: "text", value: "kind", help: "The kind of the entry, instead of the first argument." },
  { name: "name", type: "text", value: "name", help: "The name of the entry, instead of the second argument." },
];

export const checkIndexFlag: Flag = {
  name: "check-index",
  type: "text",
  value: "index",
  help: "Acts only if the entry has this modify index. With 0, the entry must not exist.",
};

/** Returns the kind and the name of an entry, from the arguments or from Consul's `-kind` and `-name` options. */
export function entryNameOf({ args, flags }: Context): { readonly kind: string; readonly name: string } | undefined {
  const [kind, name, ...others] = [flags.text("kind") ?? [], args, flags.text("name") ?? []].flat();
  return kind && name && others.length === 0 ? { kind, name } : undefined;
}
