"use strict";
// Generates the folder services/client/csi/generated, which contains the messages of the Container Storage Interface for
// JavaScript. Their definitions come from the version of github.com/container-storage-interface/spec (Apache-2.0) that
// test/plugins/csi/go.mod names. Run: node test/tools/generate-csi.cjs
const { execFileSync } = require("node:child_process");
const { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const packages = ["@bufbuild/buf@1.75.0", "@bufbuild/protoc-gen-es@2.17.0"];
const target = join(__dirname, "../../services/client/csi/generated");

const run = (cwd, command, args) => execFileSync(command, args, { cwd, encoding: "utf8" });

const download = ["mod", "download", "-json", "github.com/container-storage-interface/spec"];
const source = JSON.parse(run(join(__dirname, "../plugins/csi"), "go", download)).Dir;
const folder = mkdtempSync(join(tmpdir(), "drover-generate-"));
mkdirSync(join(folder, "protos"));
writeFileSync(join(folder, "protos/csi.proto"), readFileSync(join(source, "csi.proto")));
writeFileSync(join(folder, "package.json"), '{"private":true}');
run(folder, "npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--silent", ...packages]);
const plugin = { local: join(folder, "node_modules/.bin/protoc-gen-es"), out: "out", opt: ["target=js+dts"] };
const settings = { version: "v2", plugins: [plugin], inputs: [{ directory: "protos" }] };
writeFileSync(join(folder, "buf.gen.yaml"), JSON.stringify(settings));
run(folder, join(folder, "node_modules/.bin/buf"), ["generate"]);
mkdirSync(target, { recursive: true });
for (const name of ["csi_pb.js", "csi_pb.d.ts"]) {
  // The comments are removed, because the specification contains them.
  const text = readFileSync(join(folder, "out", name), "utf8");
  writeFileSync(join(target, name), text.replace(/^ *\/\*\*\n(?: *\*.*\n)+/gm, "").replace(/\n{3,}/g, "\n\n"));
}
rmSync(folder, { recursive: true, force: true });
