/** Calls plugins as the CNI specification describes: https://www.cni.dev/docs/spec/. */
import { isIP } from "node:net";
import { err, ok, type Result } from "#core/base";
import type { AllocNetworkStatus, DNSConfig } from "#core/model";
import type { NodePort } from "#client/driver/contract";
import { findProgram, type JsonObject, objectsIn, parseObject, runLocked } from "./programs.ts";

const INTERFACE = "eth0";
const ARGS_LENGTH_MAX = 16_384;

export type Plugin = JsonObject & { readonly type: string };

export interface CniNetwork {
  readonly cniVersion: string;
  readonly name: string;
  readonly plugins: readonly Plugin[];
}

export interface PortMapping {
  readonly hostPort: number;
  readonly containerPort: number;
  readonly protocol: string;
  readonly hostIP: string;
}

/** The values that plugins must get both when they connect an allocation and when they disconnect it. */
export interface CniRequest {
  readonly allocId: string;
  /** The folder with the record of the allocation's network. */
  readonly folder: string;
  readonly cniPath: string;
  readonly network: CniNetwork;
  readonly args: string;
  readonly portMappings: readonly PortMapping[];
}

interface Call {
  readonly command: "ADD" | "DEL";
  readonly plugin: Plugin;
  /** The path is empty if the namespace no longer exists. */
  readonly namespacePath: string;
  readonly previous: JsonObject | undefined;
}

export async function callPlugin(request: CniRequest, call: Call): Promise<Result<JsonObject>> {
  const { type } = call.plugin;
  const program = findProgram(type, request.cniPath);
  if (program === undefined) return err("not_found", `the CNI plugin ${type} is not in ${request.cniPath}`);
  const env = {
    CNI_COMMAND: call.command,
    CNI_CONTAINERID: request.allocId,
    CNI_NETNS: call.namespacePath,
    CNI_IFNAME: INTERFACE,
    CNI_ARGS: request.args,
    CNI_PATH: request.cniPath,
  };
  const stdin = JSON.stringify(configOf(request, call));
  const output = await runLocked(request.folder, [program], { env, stdin });
  if (!output.ok) return err(output.failure.code, `the CNI plugin ${output.failure.message}`);
  const result = call.command === "ADD" ? parseObject(output.value) : {};
  return result ? ok(result) : err("io", `the CNI plugin ${type} did not answer with JSON`);
}

function configOf({ network: { cniVersion, name }, portMappings }: CniRequest, { plugin, previous }: Call): JsonObject {
  return {
    ...plugin,
    cniVersion,
    name,
    prevResult: previous,
    ...(mapsPorts(plugin) && { runtimeConfig: { portMappings } }),
  };
}

function mapsPorts(plugin: Plugin): boolean {
  return objectsIn([plugin["capabilities"]])[0]?.["portMappings"] === true;
}

/** Returns the ports of the node that the plugins forward to the allocation. */
export function mappedPorts({ network, portMappings }: CniRequest): NodePort[] {
  if (!network.plugins.some(mapsPorts)) return [];
  return portMappings.map(({ hostIP, hostPort }) => ({ address: hostIP, port: hostPort }));
}

/** Finds the addresses of the allocation in the result of the last plugin, which also lists interfaces of the node. */
export function statusOf(result: JsonObject = {}): AllocNetworkStatus {
  const interfaces = objectsIn(result["interfaces"]);
  const inside = objectsIn(result["ips"]).flatMap((ip) => {
    const device = typeof ip["interface"] === "number" ? interfaces[ip["interface"]] : undefined;
    if (device && (!device["sandbox"] || device["name"] === "lo")) return [];
    return { name: textsIn([device?.["name"]])[0] ?? INTERFACE, address: String(ip["address"]).replace(/\/\d+$/, "") };
  });
  const [ipv4, ipv6] = [4, 6].map((family) => inside.find(({ address }) => isIP(address) === family));
  const first = ipv4 ?? ipv6;
  return {
    interfaceName: first?.name ?? "",
    address: first?.address ?? "",
    addressIPv6: ipv6?.address ?? "",
    dns: dnsOf(objectsIn([result["dns"]])[0]),
  };
}

function dnsOf({ nameservers, search, options }: JsonObject = {}): DNSConfig | null {
  const dns = { servers: textsIn(nameservers), searches: textsIn(search), options: textsIn(options) };
  return Object.values(dns).some((list) => list.length > 0) ? dns : null;
}

function textsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((each) => typeof each === "string") : [];
}

type Args = Readonly<Record<string, string>>;

/** Says whether a pair is free of `;`, `=` and NUL, which CNI_ARGS has no way to quote. */
const isSafe = (pair: readonly string[]): boolean => !/[;=\0]/.test(pair.join(""));

/** Builds CNI_ARGS. Plugins may base their policies on the `identity` of an allocation, so the job cannot override it. */
export function formatArgs(ofJob: Args, identity: Args): Result<string> {
  const unsafe = Object.entries(ofJob).find((pair) => !isSafe(pair));
  if (unsafe) return err("invalid", `the cni argument ${JSON.stringify(unsafe[0])} must not contain ";" or "="`);
  const pairs = Object.entries({ ...ofJob, ...identity, IgnoreUnknown: "true" }).filter(isSafe);
  const text = pairs.map((pair) => pair.join("=")).join(";");
  return text.length <= ARGS_LENGTH_MAX
    ? ok(text)
    : err("invalid", `the cni arguments exceed ${ARGS_LENGTH_MAX} characters`);
}

/** Finds an argument in CNI_ARGS with which a job could take the address of another allocation or machine. */
export function addressArgIn(args: string): string | undefined {
  return /(?:^|;)\s*(IPS?|MAC|GATEWAY)\s*=/i.exec(args)?.[1];
}
