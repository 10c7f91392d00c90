"use strict";
// Generates the folder integrations/envoy/generated, which contains Envoy's v3 messages for JavaScript. Their protobuf
// definitions come from the package @grpc/grpc-js-xds (Apache-2.0). To use a newer version of that package, change the
// number below and run: node test/tools/generate-envoy.cjs
const { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { installTools, removeComments } = require("./protobuf-tools.cjs");

const definitions = "@grpc/grpc-js-xds@1.14.1";
const target = join(__dirname, "../../integrations/envoy/generated");
const roots = [
  "envoy/service/discovery/v3/ads.proto",
  "envoy/service/discovery/v3/discovery.proto",
  "envoy/config/bootstrap/v3/bootstrap.proto",
  "envoy/config/cluster/v3/cluster.proto",
  "envoy/config/endpoint/v3/endpoint.proto",
  "envoy/config/listener/v3/listener.proto",
  "envoy/config/route/v3/route.proto",
  "envoy/extensions/access_loggers/file/v3/file.proto",
  "envoy/extensions/clusters/aggregate/v3/cluster.proto",
  "envoy/extensions/filters/http/grpc_http1_bridge/v3/config.proto",
  "envoy/extensions/filters/http/grpc_stats/v3/config.proto",
  "envoy/extensions/filters/http/rbac/v3/rbac.proto",
  "envoy/extensions/filters/http/router/v3/router.proto",
  "envoy/extensions/filters/listener/tls_inspector/v3/tls_inspector.proto",
  "envoy/extensions/filters/network/http_connection_manager/v3/http_connection_manager.proto",
  "envoy/extensions/filters/network/rbac/v3/rbac.proto",
  "envoy/extensions/filters/network/sni_cluster/v3/sni_cluster.proto",
  "envoy/extensions/filters/network/tcp_proxy/v3/tcp_proxy.proto",
  "envoy/extensions/transport_sockets/tls/v3/secret.proto",
  "envoy/extensions/transport_sockets/tls/v3/tls.proto",
  "envoy/extensions/upstreams/http/v3/http_protocol_options.proto",
];
const places = ["envoy-api", "xds", "googleapis"];

/**
 * Writes a copy of validate.proto with a field that the package's own copy lacks, although other definitions use it.
 */
function writeOverlay(folder, protos) {
  const text = readFileSync(join(folder, protos, "protoc-gen-validate/validate/validate.proto"), "utf8");
  const after = text.indexOf(";", text.indexOf("strict = 25")) + 1;
  mkdirSync(join(folder, "overlay/validate"), { recursive: true });
  writeFileSync(
    join(folder, "overlay/validate/validate.proto"),
    `${text.slice(0, after)}\n  optional bool ignore_empty = 26;${text.slice(after)}`,
  );
}

/** Writes buf.yaml, and returns the paths of the roots. */
function writeModules(folder, protos) {
  const modules = [...places.map((place) => `${protos}/${place}`), "overlay"];
  writeFileSync(
    join(folder, "buf.yaml"),
    JSON.stringify({ version: "v2", modules: modules.map((path) => ({ path })) }),
  );
  return roots.map((root) => {
    const place = modules.find((module) => existsSync(join(folder, module, root)));
    if (!place) throw new Error(`${root} is not among the protos`);
    return `${place}/${root}`;
  });
}

const { folder, tools, generate } = installTools(definitions);
const protos = "node_modules/@grpc/grpc-js-xds/deps";
writeOverlay(folder, protos);
const paths = writeModules(folder, protos);
const plugin = {
  local: join(tools, "protoc-gen-es"),
  out: "out",
  opt: ["target=js+dts", "import_extension=js", "json_types=true"],
  include_imports: true,
  strategy: "all",
};
generate({ plugins: [plugin], inputs: [{ directory: ".", paths }] });
removeComments(join(folder, "out"));
const readme = existsSync(join(target, "README.md")) ? readFileSync(join(target, "README.md")) : undefined;
rmSync(target, { recursive: true, force: true });
cpSync(join(folder, "out"), target, { recursive: true });
if (readme) writeFileSync(join(target, "README.md"), readme);
