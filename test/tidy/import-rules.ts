import { posix } from "node:path";
import { type Finding, finding, type SourceFile } from "./finding.ts";
import { allowedPackages, coreLayers, serviceExtras, surfaceModules, uiModules } from "./layers.ts";
import { homeOf, moduleNamed } from "./places.ts";

/**
 * The subfolders of each folder in the order of its README.md. A subfolder may import only from those listed before it.
 */
export type FolderOrder = ReadonlyMap<string, readonly string[]>;

/** Reads the lines of the form `1. \`name\` — what it is for`. */
export function readFolderOrder(readme: string): string[] {
  return [...readme.matchAll(/^\d+\. `([^`]+)`/gm)].map((match) => match[1] as string);
}

/** Refuses imports that go against the order in which the README.md of a module lists its subfolders. */
export function checkFolderOrder(file: SourceFile, order: FolderOrder): Finding[] {
  const home = homeOf(file.path);
  const listed = home && order.get(home.module);
  if (!listed || listed.length === 0 || file.path.endsWith(".test.ts")) return [];
  const placeOf = (path: string): number => {
    const folder = path.slice(home.module.length + 1).split("/")[0] as string;
    return path.split("/").length === home.module.split("/").length + 1 ? listed.length : listed.indexOf(folder);
  };
  const from = placeOf(file.path);
  if (from === -1) return [finding("folder-order", file, 0, `${home.module}/README.md does not list this folder`)];
  return file.parsed.imports
    .filter(({ name }) => name.startsWith("."))
    .filter(({ name }) => placeOf(posix.join(posix.dirname(file.path), name)) > from)
    .map(({ name, start }) => finding("folder-order", file, start, `${home.module}/README.md lists ${name} later`));
}

/** Refuses relative imports that leave the folder of the module. Other modules are imported by name. */
export function checkEntryPoints(file: SourceFile): Finding[] {
  const home = homeOf(file.path);
  const findings: Finding[] = [];
  for (const entry of file.parsed.imports) {
    if (!entry.name.startsWith(".")) continue;
    const target = posix.normalize(posix.join(posix.dirname(file.path), entry.name));
    const stays = home !== undefined && homeOf(target)?.module === home.module;
    if (!stays)
      findings.push(finding("entry-point", file, entry.start, `${entry.name} leaves the module; import it by name`));
  }
  return findings;
}

export function checkLayers(file: SourceFile, order: FolderOrder): Finding[] {
  const home = homeOf(file.path);
  if (home === undefined || home.isTest || home.area === "bench") return [];
  const findings: Finding[] = [];
  for (const entry of file.parsed.imports) {
    const target = moduleNamed(entry.name);
    if (target === undefined || target === home.module) continue;
    const refusal = refuse(home.module, target, order);
    if (refusal)
      findings.push(finding("layer", file, entry.start, `${home.module} must not import ${target}: ${refusal}`));
  }
  return findings;
}

function refuse(from: string, to: string, order: FolderOrder): string | undefined {
  const [area, second] = from.split("/") as [string, string];
  const [toArea, toSecond] = to.split("/") as [string, string];
  if (toArea === "test") return "only tests import test";
  if (area === "core") return refuseCore(second, toArea, toSecond);
  if (area === "services") return refuseService(from, to, order);
  if (area === "integrations") return toArea === "core" ? undefined : "integrations may import only core";
  if (area === "ui") return refuseUi(toArea, toSecond);
  if (from.startsWith("cli/commands")) return refuseSurface(toArea, toSecond);
  return undefined;
}

function refuseCore(module: string, toArea: string, toModule: string): string | undefined {
  if (toArea !== "core") return "core may import only core";
  const allowed = coreLayers[module];
  if (allowed === undefined) return `core/${module} has no row in the layer table`;
  return allowed.includes(toModule) ? undefined : "its row in test/tidy/layers.ts does not allow it";
}

function refuseService(from: string, to: string, order: FolderOrder): string | undefined {
  if (to.startsWith("core/")) return undefined;
  const service = from.split("/").slice(0, 2).join("/");
  if (serviceExtras[service]?.includes(to)) return undefined;
  if (!to.startsWith(`${service}/`)) return "a service may import only core and its own modules";
  const listed = order.get(service) ?? [];
  const [fromAt, toAt] = [listed.indexOf(from.slice(service.length + 1)), listed.indexOf(to.slice(service.length + 1))];
  if (fromAt === -1) return `${service}/README.md does not list ${from}`;
  if (toAt === -1) return `${service}/README.md does not list ${to}`;
  return toAt < fromAt ? undefined : `${service}/README.md lists it later`;
}

function refuseUi(toArea: string, toModule: string): string | undefined {
  const isAllowed = toArea === "core" && uiModules.includes(toModule);
  return isAllowed ? undefined : "the web UI may import only the modules of core in uiModules";
}

function refuseSurface(toArea: string, toModule: string): string | undefined {
  if (toArea === "cli") return undefined;
  if (toArea === "core" && surfaceModules.includes(toModule)) return undefined;
  return "commands may import only the modules of core in surfaceModules";
}

/**
 * Refuses imports of packages that `allowedPackages` does not list for the module, and imports of Node's built-in
 * modules in core and in the web UI.
 */
export function checkPackages(file: SourceFile): Finding[] {
  const home = homeOf(file.path);
  if (home === undefined || home.isTest || home.area === "bench") return [];
  const findings: Finding[] = [];
  for (const entry of file.parsed.imports) {
    if (entry.name.startsWith(".") || entry.name.startsWith("#")) continue;
    const isNode = entry.name.startsWith("node:");
    const isOpen = isNode ? !["core", "ui"].includes(home.area) : ownsPackage(home.module, entry.name);
    if (!isOpen) findings.push(finding("package", file, entry.start, `${home.module} may not import ${entry.name}`));
  }
  return findings;
}

function ownsPackage(module: string, name: string): boolean {
  return (allowedPackages[module] ?? []).some((owned) => name === owned || name.startsWith(`${owned}/`));
}
