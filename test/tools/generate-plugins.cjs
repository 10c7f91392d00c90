"use strict";
// Generates the messages of driver and device plugins from services/client/plugin/proto: in JavaScript for the agent,
// and in Go for the plugins of the tests. After changing a definition, run: node test/tools/generate-plugins.cjs
const { join } = require("node:path");
const { installTools, removeComments } = require("./protobuf-tools.cjs");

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

const { tools, run, generate } = installTools();
for (const tool of goTools) run("go", ["install", tool]);

function generateFrom(names, plugins) {
  const inputs = [{ directory: protos, paths: names.map((name) => join(protos, `${name}.proto`)) }];
  generate({ clean: true, plugins, inputs });
}

generateFrom(
  [],
  [{ local: join(tools, "protoc-gen-es"), out: forAgent, opt: ["target=js+dts", "import_extension=js"] }],
);
removeComments(forAgent);

const opt = [`module=${goModule}`, ...goNames.map((name) => `M${name}.proto=${goModule}/${name}`)];
generateFrom(
  goNames,
  ["protoc-gen-go", "protoc-gen-go-grpc"].map((name) => ({ local: join(tools, name), out: forTests, opt })),
);
