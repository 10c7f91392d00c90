import { err, failureOf, ok, type Result } from "#core/base";
import type { ExposedPath, Opaque, UpstreamOption } from "#core/mesh";
import { exposedPathsOf } from "#mesh/source";

/** The parts of a service definition's `Proxy` block that Drover uses, in Consul's format. */
export interface ProxyBlock {
  readonly config: Opaque;
  readonly upstreams: readonly UpstreamOption[];
  readonly exposedPaths: readonly ExposedPath[];
}

/**
 * The supported fields of each block, with "" for the top level. Any other field is refused rather than silently
 * ignored.
 */
const fields: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    "": ["Config", "Upstreams", "Expose", "MeshGateway"],
    Upstreams: [
      "DestinationType",
      "DestinationName",
      "Datacenter",
      "LocalBindAddress",
      "LocalBindPort",
      "Config",
      "MeshGateway",
    ],
    Expose: ["Paths"],
    Paths: ["ListenerPort", "Path", "LocalPathPort", "Protocol"],
  }),
);

const modes = ["local", "remote", "none"];
const PORT_MAX = 65_535;

/** Reads the file that `-proxy` names: a JSON object with the fields of Consul's `Proxy` block. */
export function parseProxyBlock(text: string): Result<ProxyBlock> {
  let block: Opaque;
  try {
    block = JSON.parse(text) as Opaque;
  } catch (error) {
    return err("invalid", `-proxy: ${failureOf(error).message}`, { field: "-proxy" });
  }
  if (typeof block !== "object" || block === null || Array.isArray(block))
    return err("invalid", "-proxy: the file must contain a JSON object", { field: "-proxy" });
  if (!Array.isArray(block["Upstreams"] ?? []))
    return err("invalid", "-proxy: Upstreams must be a list", { field: "-proxy" });
  const upstreams = listOf(block["Upstreams"]);
  const paths = listOf((block["Expose"] as Opaque | undefined)?.["Paths"]);
  const wrong =
    unknownFieldMistake(block, "", "") ??
    unknownFieldMistake((block["Expose"] ?? {}) as Opaque, "Expose", "Expose") ??
    firstWrong(upstreams, "Upstreams", upstreamMistake) ??
    firstWrong(paths, "Paths", pathMistake) ??
    modeMistake(block["MeshGateway"]);
  if (wrong !== undefined) return err("invalid", `-proxy: ${wrong}`, { field: "-proxy" });
  const mode = modeOf(block["MeshGateway"]);
  return ok({
    config: (block["Config"] ?? {}) as Opaque,
    upstreams: upstreams.map((each) => upstreamOf(each, mode)),
    exposedPaths: exposedPathsOf(block["Expose"]),
  });
}

function upstreamOf(each: Opaque, mode: string | undefined): UpstreamOption {
  const meshGateway = modeOf(each["MeshGateway"]) ?? mode;
  return {
    service: textOf(each["DestinationName"]) ?? "",
    datacenter: textOf(each["Datacenter"]),
    bindAddress: textOf(each["LocalBindAddress"]) ?? "127.0.0.1",
    bindPort: Number(each["LocalBindPort"]),
    ...(each["Config"] !== undefined && { config: each["Config"] as Opaque }),
    ...(meshGateway !== undefined && { meshGateway }),
  };
}

function listOf(value: unknown): readonly Opaque[] {
  return Array.isArray(value) ? (value as readonly Opaque[]) : [];
}

function firstWrong(
  items: readonly Opaque[],
  kind: string,
  mistake: (item: Opaque) => string | undefined,
): string | undefined {
  for (const [at, item] of items.entries()) {
    const wrong = unknownFieldMistake(item, kind, "") ?? mistake(item);
    if (wrong !== undefined) return `${kind}[${at}]: ${wrong}`;
  }
  return undefined;
}

function unknownFieldMistake(block: Opaque, kind: string, place: string): string | undefined {
  const known = fields.get(kind) ?? [];
  const extra = Object.keys(block).find((name) => !known.includes(name));
  return extra && `${place === "" ? "" : `${place}.`}${extra} is not supported; known are ${known.join(", ")}`;
}

function upstreamMistake(each: Opaque): string | undefined {
  if (typeof each["DestinationName"] !== "string" || each["DestinationName"] === "")
    return "DestinationName is missing";
  if ((each["DestinationType"] ?? "service") !== "service") return "prepared queries are not supported";
  if (!isPort(each["LocalBindPort"])) return "LocalBindPort is not a port";
  return modeMistake(each["MeshGateway"]);
}

function pathMistake(each: Opaque): string | undefined {
  if (!isPort(each["ListenerPort"])) return "ListenerPort is not a port";
  if (!isPort(each["LocalPathPort"])) return "LocalPathPort is not a port";
  if (!(textOf(each["Path"]) ?? "").startsWith("/")) return "Path does not begin with /";
  return ["http", "http2"].includes(textOf(each["Protocol"]) ?? "http")
    ? undefined
    : "Protocol is neither http nor http2";
}

function isPort(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) <= PORT_MAX;
}

function modeOf(gateway: unknown): string | undefined {
  return (gateway as { readonly Mode?: string } | undefined)?.Mode;
}

function modeMistake(gateway: unknown): string | undefined {
  const mode = modeOf(gateway);
  return mode === undefined || modes.includes(mode) ? undefined : `MeshGateway.Mode is not one of ${modes.join(", ")}`;
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}
