import { existsSync } from "node:fs";
import { join } from "node:path";
import { product } from "#core/base";
import { type Architecture, NODE_VERSION } from "./runtime.ts";
import { checkout, readJson } from "./tools.ts";

interface LockedPackage {
  readonly version: string;
  readonly integrity: string;
  readonly license?: string;
}

/** Describes the contents of `tree` in the format CycloneDX 1.5. */
export function billOfMaterials(
  tree: string,
  architecture: Architecture,
  version: string,
  timeSeconds: number,
): string {
  const { packages } = readJson(checkout, "package-lock.json") as { packages: Record<string, LockedPackage> };
  const bundled = readJson(tree, "dist/ui/licenses.json") as { name: string }[];
  const inWebUi = new Set(bundled.map(({ name }) => `node_modules/${name}`));
  const libraries = Object.entries(packages)
    .filter(([path]) => path !== "" && (inWebUi.has(path) || existsSync(join(tree, path))))
    .map(([path, locked]) => library(path, locked));
  const bill = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: {
      timestamp: new Date(timeSeconds * 1000).toISOString(),
      component: { type: "application", name: product.name, version, licenses: [{ expression: "Apache-2.0" }] },
    },
    components: [runtime(architecture), ...new Map(libraries.map((each) => [each.purl, each])).values()],
  };
  return `${JSON.stringify(bill, undefined, 2)}\n`;
}

function library(path: string, { version, integrity, license = olderLicense(path) }: LockedPackage) {
  const name = path.split("node_modules/").at(-1) as string;
  return { type: "library", name, version, ...origin(name, version, integrity), licenses: [{ expression: license }] };
}

/** Reads the deprecated field `licenses`, which npm does not copy into the lock file. */
function olderLicense(path: string): string {
  const { licenses } = readJson(checkout, path, "package.json") as { licenses?: { type: string }[] };
  if (!licenses) throw new Error(`${path} declares no licence, so it must not be distributed`);
  return licenses.map(({ type }) => type).join(" OR ");
}

function runtime({ cpu, nodeIntegrity }: Architecture): object {
  return {
    type: "platform",
    name: "node",
    version: NODE_VERSION,
    // Scanners find the vulnerabilities of Node under this name, and not under that of the npm package.
    cpe: `cpe:2.3:a:nodejs:node.js:${NODE_VERSION}:*:*:*:*:*:*:*`,
    ...origin(`node-linux-${cpu}`, NODE_VERSION, nodeIntegrity),
    licenses: [{ expression: "MIT" }],
  };
}

function origin(name: string, version: string, integrity: string): { purl: string; hashes: object[] } {
  const content = Buffer.from(integrity.replace("sha512-", ""), "base64").toString("hex");
  return { purl: `pkg:npm/${name.replace("@", "%40")}@${version}`, hashes: [{ alg: "SHA-512", content }] };
}
