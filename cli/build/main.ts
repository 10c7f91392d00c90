/**
 * Writes dist/commands.json after a build: for each command its module, summary and options. The stub in bin/ reads
 * that table instead of loading commands, and help and completion come from it. It also builds the web UI.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { product } from "#core/base";
import { type Command, flagsOf } from "#cli/shell";
import { bundle, bundleAlone } from "./bundle.ts";
import { buildUi } from "./ui.ts";

const dist = join(dirname(fileURLToPath(import.meta.url)), "../..");
const folder = join(dist, "cli/commands");
const SHELL = "cli/shell/mod.js";
const AGENT = "cli/commands/agent/agent.js";
/** A server cannot answer until this thread has opened the log. */
const LOG_WORKER = "services/server/log/worker.js";

/** The summaries that the help shows for groups of commands. */
const groups: Readonly<Record<string, string>> = {
  acl: "Interact with ACL policies and tokens",
  "acl auth-method": "Interact with ACL auth methods",
  "acl binding-rule": "Interact with ACL binding rules",
  "acl policy": "Interact with ACL policies",
  "acl role": "Interact with ACL roles",
  "acl token": "Interact with ACL tokens",
  alloc: "Interact with allocations",
  "alloc template": "Interact with the templates of allocations",
  audit: "Check the audit log",
  config: "Check the configuration of agents, and manage the entries of the native mesh",
  deployment: "Interact with deployments",
  eval: "Interact with evaluations",
  event: "Show what has happened in the region",
  intention: "Decide which services of the native mesh may call each other",
  job: "Interact with jobs",
  "job periodic": "Interact with periodic jobs",
  "job tag": "Manage job version tags",
  license: "Show the licence",
  mesh: "Run a service mesh with Consul and Envoy",
  "mesh ca": "Interact with the certificate authority of the native mesh",
  namespace: "Interact with namespaces",
  node: "Interact with nodes",
  "node identity": "Interact with the identity of a node",
  "node intro": "Interact with node introduction tokens",
  "node meta": "Interact with node metadata",
  "node pool": "Interact with node pools",
  operator: "Provides cluster-level tools for operators",
  "operator autopilot": "Provides tools for modifying Autopilot configuration",
  "operator gossip": "Provides access to the Gossip protocol",
  "operator raft": "Provides access to the Raft subsystem",
  "operator region": "Provides tools for the regions of a federation",
  "operator region authority": "Shows and moves the authority for the shared rules",
  "operator replication": "Shows the replication of the shared rules",
  "operator root": "Provides access to root encryption keys",
  "operator scheduler": "Provides access to the scheduler configuration",
  "operator snapshot": "Saves, inspects and restores snapshots of the state",
  "operator upgrade": "Prepares an upgrade of the agents",
  plugin: "Inspect plugins",
  policy: "Interact with admission policies",
  quota: "Interact with quotas",
  recommendation: "Compare the resources of tasks with what they use",
  scaling: "Interact with the Nomad scaling endpoint",
  sentinel: "Interact with admission policies, which take the place of Sentinel",
  server: "Interact with servers",
  service: "Interact with registered services",
  setup: "Prepare Consul and Vault for workload identities",
  system: "Interact with the system API",
  template: "Render and check templates",
  tls: "Create certificates for agents and their users",
  "tls ca": "Helpers for managing certificate authorities",
  "tls cert": "Helpers for managing certificates",
  var: "Interact with variables",
  volume: "Interact with volumes",
  "volume claim": "Interact with volume claims",
  "volume snapshot": "Interact with volume snapshots",
};

interface Entry {
  readonly module: string;
  readonly path: string;
  readonly summary: string;
  readonly usage: string;
  /** The names of the options. Those that take a value end with `=`. */
  readonly flags: readonly string[];
}

function filesBelow(path: string): string[] {
  return readdirSync(path).flatMap((name) => {
    const full = join(path, name);
    if (statSync(full).isDirectory()) return filesBelow(full);
    return name.endsWith(".js") && !name.endsWith(".test.js") ? [full] : [];
  });
}

async function entriesOf(file: string): Promise<[string, Entry][]> {
  const loaded = (await import(pathToFileURL(file).href)) as { readonly command?: Command };
  const { command } = loaded;
  if (!command) return [];
  const path = command.path.join(" ");
  const entry: Entry = {
    module: relative(dist, file),
    path,
    summary: command.summary,
    usage: command.usage,
    flags: flagsOf(command).map(({ name, type }) => (type === "bool" ? name : `${name}=`)),
  };
  return [command.path, ...(command.aliases ?? [])].map((name) => [name.join(" "), entry]);
}

await buildUi(join(dist, ".."), join(dist, "ui"));
const entries = (await Promise.all(filesBelow(folder).sort().map(entriesOf))).flat();
const shared = new Set(
  entries.map(([name]) => name.split(" ")).flatMap(([first = "", second]) => (second ? [first] : [])),
);
/** Whether a name is a command. A group that is also a command, such as `agent`, needs no entry in `groups`. */
const isCommand = (name: string): boolean => entries.some(([path]) => path === name);
const unnamed = [...shared].filter((name) => !Object.hasOwn(groups, name) && !isCommand(name));
if (unnamed.length > 0) throw new Error(`cli/build/main.ts: groups has no summary for ${unnamed.join(", ")}`);
const bundled = await bundle(dist, [SHELL, ...entries.map(([, { module }]) => module)]);
// The agent is by far the largest command, so it has files of its own that contain nothing else.
const agent = await bundleAlone(dist, [SHELL, AGENT], [LOG_WORKER]);
entries.sort(([left], [right]) => (left < right ? -1 : 1));
const table = {
  product,
  groups,
  shell: bundled.get(SHELL),
  commands: Object.fromEntries(
    entries.map(([name, entry]) => [
      name,
      entry.module === AGENT
        ? { ...entry, module: agent.get(AGENT), shell: agent.get(SHELL) }
        : { ...entry, module: bundled.get(entry.module) },
    ]),
  ),
};
writeFileSync(join(dist, "commands.json"), `${JSON.stringify(table)}\n`);
writeFileSync(join(dist, "revision"), spawnSync("git", ["rev-parse", "HEAD"], { cwd: dist }).stdout ?? "");
