import { statSync } from "node:fs";
import { MODE_ATTRIBUTE, NETWORK_AVAILABLE, NetworkResource, type Node } from "#core/model";
import { empty } from "#core/schema";
import { askVersion, type Catalog, pluginNames } from "./catalog.ts";
import { findProgram } from "./programs.ts";

const VERSION_ATTRIBUTE = "plugins.cni.version.";

type Attributes = Readonly<Record<string, string>>;

/** Describes the network modes of a node, and the plugins that they use, as attributes. */
export class NetworkFingerprint {
  readonly #cniPath: string;
  /** Caches the version of each plugin. A plugin is asked again only when its file has changed. */
  readonly #versions = new Map<string, { readonly changedAtMs: number; readonly version: string | undefined }>();

  constructor(cniPath: string) {
    this.#cniPath = cniPath;
  }

  async attributes({ modes }: Catalog): Promise<Attributes> {
    const attributes: Record<string, string> = {};
    for (const [mode, network] of modes)
      attributes[MODE_ATTRIBUTE + mode] = network.ok ? NETWORK_AVAILABLE : network.failure.message;
    const names = [
      ...new Set([...modes.values()].flatMap((network) => (network.ok ? pluginNames(network.value) : []))),
    ];
    const versions = await Promise.all(names.map((name) => this.#versionOf(name)));
    for (const [at, version] of versions.entries()) if (version) attributes[VERSION_ATTRIBUTE + names[at]] = version;
    // Jobs with a transparent proxy have a constraint on the `consul-cni` plugin. The node does that plugin's work
    // itself, so it reports the plugin even if it is not installed.
    if (modes.get("bridge")?.ok) attributes[`${VERSION_ATTRIBUTE}consul-cni`] ??= "v1.4.2";
    return attributes;
  }

  async #versionOf(name: string): Promise<string | undefined> {
    const program = findProgram(name, this.#cniPath);
    if (program === undefined) return undefined;
    const changedAtMs = statSync(program, { throwIfNoEntry: false })?.ctimeMs ?? 0;
    if (this.#versions.get(name)?.changedAtMs !== changedAtMs)
      this.#versions.set(name, { changedAtMs, version: await askVersion(program).catch(() => undefined) });
    return this.#versions.get(name)?.version;
  }
}

/**
 * Replaces the network modes of a node. CNI networks are also listed in its resources, where API clients expect them.
 */
export function withModes(node: Node, attributes: Attributes): Node {
  const isOwn = (key: string): boolean => key.startsWith(MODE_ATTRIBUTE) || key.startsWith(VERSION_ATTRIBUTE);
  const others = Object.entries(node.attributes ?? {}).filter(([key]) => !isOwn(key));
  const available = Object.keys(attributes).filter((key) => attributes[key] === NETWORK_AVAILABLE);
  const networks = [
    ...(node.nodeResources?.networks ?? []).filter((network) => !isCni(network)),
    ...available.map((key) => empty(NetworkResource, { mode: key.slice(MODE_ATTRIBUTE.length) })).filter(isCni),
  ];
  return {
    ...node,
    attributes: { ...Object.fromEntries(others), ...attributes },
    nodeResources: node.nodeResources && { ...node.nodeResources, networks },
  };
}

function isCni({ mode }: NetworkResource): boolean {
  return mode.startsWith("cni/");
}
