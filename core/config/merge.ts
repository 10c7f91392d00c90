import type { Key, Keys, Tree } from "./key.ts";

/**
 * Adds the settings of a later file to those of an earlier one. Blocks and maps are merged key by key, and lists are
 * joined. Any other value replaces the earlier one.
 */
export function mergeTrees(base: Tree, over: Tree, keys: Keys): Tree {
  const merged: Record<string, unknown> = { ...base };
  for (const [name, value] of Object.entries(over)) {
    const key = keys[name];
    merged[name] = key && name in base ? mergeValue(base[name], value, key) : value;
  }
  return merged;
}

function mergeValue(base: unknown, over: unknown, key: Key): unknown {
  switch (key.kind) {
    case "block":
      return mergeTrees(base as Tree, over as Tree, key.keys);
    case "named":
    case "labelled":
      return mergeLabelled(base as Tree, over as Tree, key.keys);
    case "map":
      return { ...(base as Tree), ...(over as Tree) };
    case "list":
      return [...(base as readonly unknown[]), ...(over as readonly unknown[])];
    default:
      return over;
  }
}

export function mergeLabelled(base: Tree, over: Tree, keys: Keys): Tree {
  const merged = new Map(Object.entries(base));
  for (const [label, block] of Object.entries(over)) {
    const earlier = merged.get(label);
    merged.set(label, earlier === undefined ? block : mergeTrees(earlier as Tree, block as Tree, keys));
  }
  return Object.fromEntries(merged);
}
