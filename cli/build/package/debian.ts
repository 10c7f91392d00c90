import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkout, checksums, copyFromCheckout, filesBelow, run } from "./tools.ts";

export interface DebianPackage {
  readonly path: string;
  readonly version: string;
  readonly architecture: string;
  readonly timeSeconds: number;
  readonly isFast: boolean;
}

/** Moves `tree` into the new folder `root`, and makes a Debian package of that folder. */
export function writeDebianPackage(tree: string, root: string, wanted: DebianPackage): void {
  layOut(tree, root);
  addControlFiles(root, wanted);
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(wanted.timeSeconds) };
  run(["dpkg-deb", "--root-owner-group", "-Zzstd", wanted.isFast ? "-z1" : "-z9", "--build", root, wanted.path], {
    env,
  });
}

function layOut(tree: string, root: string): void {
  for (const folder of ["usr/bin", "usr/lib/drover", "lib/systemd"]) mkdirSync(join(root, folder), { recursive: true });
  renameSync(join(tree, "systemd"), join(root, "lib/systemd/system"));
  renameSync(tree, join(root, "usr/lib/drover/package"));
  // deploy/debian/postinst creates `current`.
  symlinkSync("../lib/drover/current/bin/drover", join(root, "usr/bin/drover"));
  copyFromCheckout("LICENSE", join(root, "usr/share/doc/drover/copyright"));
  copyFromCheckout("docs/install.md", join(root, "usr/share/doc/drover/install.md"));
}

function addControlFiles(root: string, { version, architecture }: DebianPackage): void {
  const files = filesBelow(root);
  const sums = checksums(root, files, "md5");
  const template = (name: string): string => readFileSync(join(checkout, "deploy/debian", name), "utf8");
  const values = new Map([
    ["@VERSION@", version],
    ["@ARCHITECTURE@", architecture],
    ["@SIZE_KIB@", String(files.reduce((sum, path) => sum + Math.ceil(statSync(join(root, path)).size / 1024), 0))],
    ["@BUILD@", `${version}-${createHash("sha256").update(sums).digest("hex").slice(0, 8)}`],
    ["@FUNCTIONS@", template("functions.sh")],
  ]);
  mkdirSync(join(root, "DEBIAN"));
  writeFileSync(join(root, "DEBIAN/md5sums"), sums);
  for (const name of ["control", "postinst", "prerm", "postrm"]) {
    const text = template(name).replaceAll(/@[A-Z_]+@/g, (key) => values.get(key) ?? key);
    writeFileSync(join(root, "DEBIAN", name), text, { mode: name === "control" ? 0o644 : 0o755 });
  }
}
