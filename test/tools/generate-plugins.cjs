"use strict";
// Generates the messages of driver and device plugins from services/client/plugin/proto: in JavaScript for the agent,
// and in Go for the plugins of the tests. After changing a definition, run: node test/tools/generate-plugins.cjs
const { execFileSync } = require("node:child_process");
const { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const packages = ["@bufbuild/buf@1.75.0", "@bufbuild/protoc-gen-es@2.17.0"];
const goTools = [
  "google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.6",
  "google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.3.0",
];
const protos = join(__dirname, "../../services/client/plugin/proto");
const forAgent = join(protos, "../generated");
const forTests = join(__dirname, "../plugins/go-plugin/generated");
const goModule = "drover.test/plugins/generated";
// The library go-plugin brings its own code for the other definitions.
const goNames = ["base", "device", "driver", "hclspec", "structs"];

const folder = mkdtempSync(join(tmpdir(), "drover-generate-"));
const tools = join(folder, "node_modules/.bin");

function run(command, args) {
  execFileSync(command, args, { cwd: folder, stdio: "inherit", env: { ...process.env, GOBIN: tools } });
}

function generate(names, plugins) {
  const inputs = [{ directory: protos, paths: names.map((name) => join(protos, `${name}.proto`)) }];
  run(join(tools, "buf"), ["generate", "--template", JSON.stringify({ version: "v2", clean: true, plugins, inputs })]);
}

writeFileSync(join(folder, "package.json"), '{"private":true}');
run("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--silent", ...packages]);
for (const tool of goTools) run("go", ["install", tool]);

generate([], [{ local: join(tools, "protoc-gen-es"), out: forAgent, opt: ["target=js+dts", "import_extension=js"] }]);
// The comments only repeat the definitions.
for (const path of readdirSync(forAgent).map((name) => join(forAgent, name)))
  writeFileSync(path, readFileSync(path, "utf8").replace(/^ *\/\*\*\n(?: *\*.*\n)+/gm, ""));

const opt = [`module=${goModule}`, ...goNames.map((name) => `M${name}.proto=${goModule}/${name}`)];
generate(
  goNames,
  ["protoc-gen-go", "protoc-gen-go-grpc"].map((name) => ({ local: join(tools, name), out: forTests, opt })),
);
rmSync(folder, { recursive: true, force: true });
