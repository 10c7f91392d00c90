import { execFile } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { hasCapability } from "#client/process";
import { bridgeNetwork } from "./bridge.ts";
import type { CniNetwork, Plugin } from "./cni.ts";
import type { NetworkConfig } from "./config.ts";
import { findProgram, type JsonObject, objectsIn, parseObject } from "./programs.ts";

const FILES_MAX = 100;
const FILE_BYTES_MAX = 64 * 1024;
const VERSION_TIMEOUT_MS = 10_000;
const NAME = /^[A-Za-z0-9][\w.-]*$/;

const namespaceTools = { ip: "iproute2", flock: "util-linux", nsenter: "util-linux", timeout: "coreutils" };

export interface Catalog {
  /** The network of each mode, or the reason why this node cannot offer the mode. */
  readonly modes: ReadonlyMap<string, Result<CniNetwork>>;
  /** One message for each configuration file that is ignored. */
  readonly warnings: readonly string[];
}

/** Finds the network modes of this node. This starts no process, so it is cheap enough to be repeated. */
export function readCatalog(config: NetworkConfig): Catalog {
  const general = missingPrivilege() ?? missingTool(namespaceTools);
  const usable = (network: CniNetwork, tools = {}): Result<CniNetwork> => {
    const problem = general ?? missingTool(tools) ?? missingPlugins(network, config.cniPath);
    return problem === undefined ? ok(network) : err("unavailable", problem);
  };
  const modes = new Map([
    ["none", usable({ cniVersion: "", name: "none", plugins: [] })],
    ["bridge", usable(bridgeNetwork(config), { iptables: "iptables" })],
  ]);
  const warnings: string[] = [];
  for (const path of configFiles(config.cniConfigDirectory)) {
    const network = readNetwork(path);
    if (!network.ok) warnings.push(`${path} is ignored: ${network.failure.message}`);
    else if (modes.has(`cni/${network.value.name}`))
      warnings.push(`${path} is ignored: an earlier file has its network name`);
    else modes.set(`cni/${network.value.name}`, usable(network.value));
  }
  return { modes, warnings };
}

function missingPrivilege(): string | undefined {
  if (process.platform !== "linux") return "network namespaces exist only on Linux";
  if (process.geteuid?.() !== 0) return "the agent must run as root";
  const isCapable = hasCapability("NET_ADMIN") && hasCapability("SYS_ADMIN");
  return isCapable ? undefined : "the agent needs the capabilities NET_ADMIN and SYS_ADMIN";
}

function missingTool(packages: Readonly<Record<string, string>>): string | undefined {
  const missing = Object.entries(packages).find(([tool]) => findProgram(tool) === undefined);
  return missing && `the program ${missing[0]} is missing (package ${missing[1]})`;
}

function missingPlugins(network: CniNetwork, cniPath: string): string | undefined {
  const missing = pluginNames(network).filter((name) => findProgram(name, cniPath) === undefined);
  return missing.length === 0 ? undefined : `${cniPath} lacks these CNI plugins: ${missing.join(", ")}`;
}

/** Names the plugins of a network, including those that other plugins call to get addresses. */
export function pluginNames({ plugins }: CniNetwork): string[] {
  const all = [...plugins, ...objectsIn(plugins.map((plugin) => plugin["ipam"]))];
  return all.filter(isPlugin).map(({ type }) => type);
}

function isPlugin(plugin: JsonObject): plugin is Plugin {
  return typeof plugin["type"] === "string" && NAME.test(plugin["type"]);
}

/** Lists a folder that need not exist. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder).toSorted();
  } catch {
    return [];
  }
}

function configFiles(folder: string): string[] {
  const names = namesIn(folder).filter((name) => /\.(conflist|conf|json)$/.test(name));
  return names.slice(0, FILES_MAX).map((name) => join(folder, name));
}

function readNetwork(path: string): Result<CniNetwork> {
  try {
    if (statSync(path).size > FILE_BYTES_MAX) return err("too_large", `it has more than ${FILE_BYTES_MAX} bytes`);
    return parseNetwork(readFileSync(path, "utf8"));
  } catch (cause) {
    return err("io", (cause as Error).message);
  }
}

/** Parses a CNI configuration file. It contains either a list of plugins or the configuration of a single one. */
function parseNetwork(text: string): Result<CniNetwork> {
  const file = parseObject(text);
  if (file === undefined) return err("invalid", "it is not a JSON object");
  const { name, cniVersion } = file;
  if (typeof name !== "string" || !NAME.test(name))
    return err("invalid", 'it needs a "name" of letters, digits and dashes');
  if (typeof cniVersion !== "string" || /^0\.[12]\./.test(cniVersion))
    return err("invalid", 'it needs a "cniVersion" of at least 0.3.0');
  const plugins = objectsIn(file["plugins"] ?? [file]);
  if (plugins.length > 0 && plugins.every(isPlugin)) return ok({ name, cniVersion, plugins });
  return err("invalid", 'it needs plugins that each have a "type"');
}

/** Asks a plugin for its version, which it prints when it gets no command. */
export function askVersion(program: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const options = { env: {}, timeout: VERSION_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
    execFile(program, [], options, (_error, stdout, stderr) => resolve(versionIn(stdout + stderr))).stdin?.end();
  });
}

/**
 * Extracts the version from a plugin's output. Debian builds the plugins without a version, but jobs in bridge mode
 * have constraints on plugin versions. For such a plugin, the newest protocol version that it supports is used instead.
 */
export function versionIn(output: string): string | undefined {
  const found = /plugin (?:version )?v?(\d+\.\d+\.\d+)/.exec(output) ?? /supported:.*\b(\d+\.\d+\.\d+)/.exec(output);
  return found ? `v${found[1]}` : undefined;
}
