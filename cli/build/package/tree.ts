import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { addNode, type Architecture } from "./runtime.ts";
import { checkout, copyFromCheckout, filesBelow, run } from "./tools.ts";

const SOURCES = ["core", "services", "integrations", "cli"];
const AS_THEY_ARE = [
  "LICENSE",
  "package.json",
  "bin/compiled.cjs",
  "bin/help.cjs",
  "bin/package.json",
  "dist/commands.json",
  "dist/revision",
];

/**
 * Replaces the first line of bin/drover. The shell runs the second line, which Node reads as a string and a comment.
 * Node gets the name under which the program was called, because a link named `nomad` changes its behaviour.
 */
const LAUNCHER = `#!/bin/sh
":" //; self=$(command -p readlink -f "$0") && exec "\${self%/bin/*}/node/bin/node" "$0" "$@"; exit 1`;

/** Fills `tree` with everything that Drover needs to run. It has the layout of a built checkout. */
export function assemble(tree: string, architecture: Architecture, scratch: string): void {
  for (const path of [...AS_THEY_ARE, ...modules(), ...bundles(), ...webUi()]) copyFromCheckout(path, join(tree, path));
  const program = readFileSync(join(checkout, "bin/drover"), "utf8").replace(/^#!.*/, () => LAUNCHER);
  writeFileSync(join(tree, "bin/drover"), program, { mode: 0o755 });
  copyFromCheckout("deploy/systemd", join(tree, "systemd"));
  addDependencies(tree, architecture);
  addNode(join(tree, "node"), architecture, scratch);
}

/**
 * Lists the modules from which workers and child processes start. It looks at the sources, because `dist` also contains
 * tests and the output of sources that have been deleted since.
 */
function modules(): string[] {
  return SOURCES.flatMap((folder) => filesBelow(join(checkout, folder)).map((path) => join(folder, path)))
    .filter((path) => /(?<!\.test|\.d)\.[jt]s$/.test(path) && !/^cli\/build\/|\/(?:fixtures|testdata)\//.test(path))
    .map((path) => (path.endsWith(".js") ? path : join("dist", path.replace(/ts$/, "js"))));
}

/**
 * Lists the bundles that the commands can reach. Their folder also contains those of earlier builds. The saved bytecode
 * is left out, because it is not for the version of Node in the package.
 */
function bundles(): string[] {
  const named = (path: string): string[] =>
    readFileSync(join(checkout, path), "utf8")
      .match(/(?<="(?:\.|bundle)\/)[\w.-]+-[\w-]{8}\.c?js(?=")/g)
      ?.map((name) => `dist/bundle/${name}`) ?? [];
  const reached = new Set(named("dist/commands.json"));
  for (const path of reached) for (const next of named(path)) reached.add(next);
  return [...reached];
}

function webUi(): string[] {
  return filesBelow(join(checkout, "dist/ui"))
    .filter((path) => !path.startsWith("."))
    .map((path) => join("dist/ui", path));
}

function addDependencies(tree: string, { cpu }: Architecture): void {
  copyFromCheckout("package-lock.json", join(tree, "package-lock.json"));
  const only = ["--omit=dev", "--include=optional", "--os=linux", `--cpu=${cpu}`];
  run(["npm", "ci", ...only, "--ignore-scripts", "--no-bin-links", "--no-audit", "--prefer-offline"], { cwd: tree });
  // npm silently skips an optional package that it cannot download.
  if (!existsSync(join(tree, `node_modules/@koromix/koffi-linux-${cpu}`)))
    throw new Error(`npm did not install @koromix/koffi-linux-${cpu}; check that your registry has it`);
  // Type declarations and source maps make up a third of the files, and Node never reads them.
  for (const path of filesBelow(join(tree, "node_modules")))
    if (/\.(?:[cm]?ts|map)$/.test(path)) rmSync(join(tree, "node_modules", path));
  // The second file would name the registry of the machine that builds.
  for (const path of ["package-lock.json", "node_modules/.package-lock.json"]) rmSync(join(tree, path));
}
