"use strict";
// Records the schemas of the resources and data sources that deploy/terraform uses, for the stand-in in test/terraform.
// After using a new type, run: node test/tools/generate-terraform.cjs
// The first run needs micromamba and unpacks 2 GB. Later runs reuse its results from the temporary folder.
const { execFileSync } = require("node:child_process");
const { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");

const modules = join(__dirname, "../../deploy/terraform");
const target = join(__dirname, "../terraform/stand-in/generated");
const cache = join(tmpdir(), "drover-provider-schemas");

/** conda-forge has no build of the last two providers, so their schemas come from their bindings for TypeScript. */
const providers = [
  { source: "hashicorp/aws", version: "6.46.0" },
  { source: "hashicorp/azurerm", version: "4.74.0" },
  { source: "hashicorp/google", version: "7.33.0" },
  { source: "digitalocean/digitalocean", version: "2.71.0", bindings: "@cdktf/provider-digitalocean@13.14.1" },
  { source: "hashicorp/nomad", version: "2.5.2", bindings: "@cdktf/provider-nomad@10.0.3" },
];
const flagNames = ["required", "optional", "computed", "sensitive", "deprecated", "write_only"];

const mapValues = (object, change) =>
  Object.fromEntries(Object.entries(object ?? {}).map(([name, value]) => [name, change(value)]));

function filesIn(folder, ending) {
  const paths = readdirSync(folder, { recursive: true }).filter((path) => path.endsWith(ending));
  return paths.map((path) => readFileSync(join(folder, path), "utf8"));
}

function askProvider({ source, version }, name, run, folder) {
  const packages = ["terraform=1.15.5", `terraform-provider-${name}=${version}`];
  run("micromamba", "create", "-y", "-q", "-p", join(folder, "conda"), "-c", "conda-forge", ...packages);
  const settings = { terraform: { required_providers: { [name]: { source } } } };
  writeFileSync(join(folder, "main.tf.json"), JSON.stringify(settings));
  run("conda/bin/terraform", "init", "-plugin-dir=conda/plugins");
  const [schema] = Object.values(
    JSON.parse(run("conda/bin/terraform", "providers", "schema", "-json")).provider_schemas,
  );
  return {
    provider: compact(schema.provider),
    resource: mapValues(schema.resource_schemas, compact),
    data: mapValues(schema.data_source_schemas, compact),
  };
}

/** Turns a block of `terraform providers schema -json` into the form that test/terraform/stand-in/schema.ts describes. */
function compact({ block }) {
  return {
    ...mapValues(block.attributes, (each) => [flagNames.filter((flag) => each[flag]).join(" "), each.type]),
    ...mapValues(block.block_types, (each) => ({
      nesting: each.nesting_mode,
      min: each.min_items,
      max: each.max_items,
      block: compact(each),
    })),
  };
}

function readBindings({ bindings }, _name, run, folder) {
  run("tar", "xzf", run("npm", "pack", "--silent", bindings).trim());
  const library = join(folder, "package/lib");
  const schema = { provider: {}, resource: {}, data: {} };
  for (const entry of readdirSync(library, { withFileTypes: true }).filter((each) => each.isDirectory())) {
    const text = filesIn(join(library, entry.name), ".js").map(originalSource).join("\n");
    const [, root, kind] = /^export class (\w+) extends cdktf\.Terraform(\w+)/m.exec(text);
    const [, type] = /tfResourceType = "(\w+)"/.exec(text);
    const block = boundBlock(text, root);
    if (kind === "Provider") schema.provider = { ...block, alias: undefined };
    else schema[kind === "Resource" ? "resource" : "data"][type] = block;
  }
  return schema;
}

/** Returns the TypeScript in the source map of a file, because only its comments say which attributes are computed. */
function originalSource(compiled) {
  return JSON.parse(Buffer.from(compiled.split("base64,").pop(), "base64").toString()).sourcesContent[0];
}

/** Reads the members of a class. The blocks of a provider's own settings have no class, and are left out. */
function boundBlock(text, className) {
  const body = new RegExp(`^export class ${className} [^]*?^}`, "m").exec(text)[0];
  const members = body.matchAll(/\/\/ (\w+) - (computed: .*)\n([^]*?)\n {2}}/g);
  return Object.fromEntries(
    [...members].map(([, name, comment, code]) => {
      const flags = flagNames.filter((flag) => comment.includes(`${flag}: true`)).join(" ");
      return [name, boundMember(text, flags, code)];
    }),
  );
}

function boundMember(text, flags, code) {
  const [, stem, kind] = /= new (\w+?)(OutputReference|List)\(/.exec(code) ?? [];
  if (stem === undefined) {
    const type = boundType(code);
    return type && [flags, type];
  }
  const block = boundBlock(text, `${stem}OutputReference`);
  const nesting = code.includes(", true)") ? "set" : "list";
  if (flags === "computed") return [flags, [nesting, ["object", mapValues(block, (member) => member[1])]]];
  if (stem.endsWith("Timeouts")) return { nesting: "single", block };
  return { nesting, min: flags === "required" ? 1 : undefined, max: kind === "List" ? undefined : 1, block };
}

function boundType(code) {
  const word = /(?:\.get|new cdktf\.|\?: (?:{ \[key: string\]: \(?)?)(string|number|bool|List)/i.exec(code)?.[1];
  if (word === undefined) return undefined;
  const element = word === "List" ? "string" : word.toLowerCase();
  if (code.includes("MapList(")) return ["list", ["map", element]];
  if (/Map(Attribute)?\(|\[key: string\]/.test(code)) return ["map", element];
  if (code.includes("ListAttribute(")) return [code.includes("Fn.tolist") ? "set" : "list", element];
  return element;
}

function wholeSchema(provider, name) {
  const file = join(cache, `${name}-${provider.version}.json`);
  if (!existsSync(file)) {
    const folder = mkdtempSync(join(cache, "download-"));
    process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
    const run = (command, ...args) =>
      execFileSync(command, args, { cwd: folder, encoding: "utf8", maxBuffer: 2 ** 28 });
    writeFileSync(file, JSON.stringify((provider.bindings ? readBindings : askProvider)(provider, name, run, folder)));
  }
  return JSON.parse(readFileSync(file, "utf8"));
}

/** Returns the lines of a JSON object with the schemas of the types that the modules use. */
function usedSchemas(text, kind, name, schemas) {
  const types = [...text.matchAll(new RegExp(`^ *${kind} "(${name}_\\w+)"`, "gm"))].map((match) => match[1]);
  const lines = [...new Set(types)]
    .sort((a, b) => a.localeCompare(b))
    .map((type) => {
      if (!schemas[type]) throw new Error(`deploy/terraform uses ${kind} "${type}", which the provider does not have`);
      return `"${type}":${JSON.stringify(schemas[type])}`;
    });
  return `"${kind}":{\n${lines.join(",\n")}\n}`;
}

const text = filesIn(modules, ".tf").join("\n");
for (const folder of [cache, target]) mkdirSync(folder, { recursive: true });
for (const provider of providers) {
  const name = provider.source.split("/")[1];
  const schema = wholeSchema(provider, name);
  const parts = [
    `"source":"${provider.source}","version":"${provider.version}"`,
    `"provider":${JSON.stringify(schema.provider)}`,
    ...["resource", "data"].map((kind) => usedSchemas(text, kind, name, schema[kind])),
  ];
  writeFileSync(join(target, `${name}.json`), `{${parts.join(",\n")}}\n`);
}
