"use strict";
// Generates the folder services/client/csi/generated, which contains the messages of the Container Storage Interface for
// JavaScript. Their definitions come from the version of github.com/container-storage-interface/spec (Apache-2.0) that
// test/plugins/csi/go.mod names. Run: node test/tools/generate-csi.cjs
const { execFileSync } = require("node:child_process");
const { cpSync, mkdirSync, readFileSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { installTools, removeComments } = require("./protobuf-tools.cjs");

const target = join(__dirname, "../../services/client/csi/generated");

const download = ["mod", "download", "-json", "github.com/container-storage-interface/spec"];
const source = JSON.parse(
  execFileSync("go", download, { cwd: join(__dirname, "../plugins/csi"), encoding: "utf8" }),
).Dir;
const { folder, tools, generate } = installTools();
mkdirSync(join(folder, "protos"));
writeFileSync(join(folder, "protos/csi.proto"), readFileSync(join(source, "csi.proto")));
const plugin = { local: join(tools, "protoc-gen-es"), out: "out", opt: ["target=js+dts"] };
generate({ plugins: [plugin], inputs: [{ directory: "protos" }] });
removeComments(join(folder, "out"));
cpSync(join(folder, "out"), target, { recursive: true });
