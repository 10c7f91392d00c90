/** `npm run package` turns a built checkout into archives and Debian packages. docs/install.md describes them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { product } from "#core/base";
import { billOfMaterials } from "./bill-of-materials.ts";
import { writeDebianPackage } from "./debian.ts";
import { type Architecture, architectures } from "./runtime.ts";
import { defaultKey, publicKeyOf, sign } from "./signature.ts";
import { checkout, run } from "./tools.ts";
import { assemble } from "./tree.ts";

const USAGE = `usage: npm run package -- [options]

  -arch NAME   build only for amd64 or arm64 (default: both)
  -fast        compress less, to save time while you try out a change
  -key FILE    sign with this private SSH key (default: ~/.config/drover/package-key, which is created if necessary)
  -label TEXT  append +TEXT to the version of the packages; use letters, digits and dots
  -out FOLDER  write to this folder (default: packages)`;

interface Options {
  readonly chosen: readonly Architecture[];
  readonly isFast: boolean;
  readonly key: string;
  readonly version: string;
  readonly out: string;
  /** The time of all files in the packages. It does not depend on the clock, so that builds are reproducible. */
  readonly timeSeconds: number;
}

function readOptions(words: readonly string[]): Options {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const { values, positionals } = parseArgs({
    // Options may have one or two dashes, as in all commands of Drover.
    args: words.map((word) => word.replace(/^-(?=[a-z]{2})/, "--")),
    options: { arch: text, fast: flag, key: text, label: text, out: text, help: flag },
    allowPositionals: true,
  });
  const { arch, fast = false, key, label, out = join(checkout, "packages"), help } = values;
  const chosen = architectures.filter(({ name }) => name === (arch ?? name));
  if (help || positionals.length > 0 || chosen.length === 0 || /^$|[^a-z\d.]/i.test(label ?? "none"))
    throw new Error(USAGE);
  return {
    chosen,
    isFast: fast,
    key: key ?? defaultKey(),
    version: label === undefined ? product.version : `${product.version}+${label}`,
    out: resolve(out),
    timeSeconds: Number(process.env["SOURCE_DATE_EPOCH"] || run(["git", "-C", checkout, "log", "-1", "--format=%ct"])),
  };
}

/** Writes the files for one architecture, and returns their names. */
function build(architecture: Architecture, { isFast, version, out, timeSeconds }: Options, scratch: string): string[] {
  const name = `drover_${version}_linux_${architecture.name}`;
  const [archive, bill, deb] = [`${name}.tar.gz`, `${name}.cdx.json`, `drover_${version}_${architecture.name}.deb`];
  const tree = join(scratch, name);
  assemble(tree, architecture, scratch);
  writeFileSync(join(out, bill), billOfMaterials(tree, architecture, version, timeSeconds));
  run(["chmod", "-R", "u=rwX,go=rX", tree]);
  const reproducible = ["--format=gnu", "--sort=name", `--mtime=@${timeSeconds}`, "--owner=root:0", "--group=root:0"];
  run(["tar", "-cf", join(out, archive), "-I", `gzip -n -${isFast ? 1 : 6}`, ...reproducible, "-C", scratch, name]);
  const wanted = { path: join(out, deb), version, architecture: architecture.name, timeSeconds, isFast };
  writeDebianPackage(tree, join(scratch, architecture.name), wanted);
  process.stdout.write(`wrote ${archive}, ${deb} and ${bill}\n`);
  return [archive, deb, bill];
}

function main(options: Options, scratch: string): void {
  const { chosen, key, out } = options;
  // An unusable key should end the build before the long part.
  const publicKey = publicKeyOf(key);
  mkdirSync(out, { recursive: true });
  const names = chosen.flatMap((architecture) => build(architecture, options, scratch));
  sign(out, names, key, publicKey);
  process.stdout.write(`signed ${join(out, "SHA256SUMS")} with ${key}\n`);
}

process.umask(0o022);
const scratch = mkdtempSync(join(tmpdir(), "drover-package-"));
try {
  main(readOptions(process.argv.slice(2)), scratch);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
