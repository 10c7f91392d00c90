/** The place of a file among the modules: `core/base/heap.ts` is in module `core/base` of area `core`. */
export interface Home {
  readonly area: string;
  readonly module: string;
  readonly isTest: boolean;
}

/** The folders that are modules. The first pattern that matches a path gives its module, which includes subfolders. */
const moduleFolders: readonly RegExp[] = [
  /^(core)\/([^/]+)\//,
  /^(services)\/(server|client)\/driver\/([^/.]+)\//,
  /^(services)\/(server|client|federation|mesh)\/([^/.]+)\//,
  /^(integrations)\/([^/.]+)\//,
  /^(cli)\/(commands)\/([^/.]+)\//,
  /^(cli)\/([^/.]+)\//,
  /^(ui)\//,
  /^(test)\/([^/.]+)\//,
];

export function homeOf(path: string): Home | undefined {
  const area = path.split("/")[0] as string;
  if (area === "bench") return { area, module: area, isTest: path.endsWith(".test.ts") };
  for (const pattern of moduleFolders) {
    const match = pattern.exec(path);
    if (match) return { area, module: match[0].slice(0, -1), isTest: path.endsWith(".test.ts") || area === "test" };
  }
  return undefined;
}

const aliases: Readonly<Record<string, string>> = {
  "#core/": "core/",
  "#server/": "services/server/",
  "#client/": "services/client/",
  "#federation/": "services/federation/",
  "#mesh/": "services/mesh/",
  "#integrations/": "integrations/",
  "#cli/": "cli/",
  "#test/": "test/",
};

/** Returns the module that an alias such as `#core/raft` names, or undefined if `name` is not such an alias. */
export function moduleNamed(name: string): string | undefined {
  for (const [alias, folder] of Object.entries(aliases)) {
    if (name.startsWith(alias)) return folder + name.slice(alias.length);
  }
  return undefined;
}
