import type { Random } from "#core/base";
import type { ServiceRegistration } from "#core/model";
import { dnsNameOfAddress, hexOfIpv6, isIpv4, parseDnsName } from "./dns-name.ts";

export type DnsRecord =
  | { readonly type: "A" | "AAAA" | "CNAME"; readonly name: string; readonly data: string }
  | { readonly type: "SRV"; readonly name: string; readonly target: string; readonly port: number };

export interface DnsAnswer {
  /** `refused` means that the name belongs to another domain. */
  readonly status: "found" | "unknown" | "refused";
  readonly records: readonly DnsRecord[];
  /** The addresses of the names to which the records point. */
  readonly additional: readonly DnsRecord[];
}

export interface DnsQuestion {
  readonly name: string;
  /** The type of the wanted records, such as `SRV`. */
  readonly type: string;
}

/** The fields of a service instance that DNS answers need. */
export type DnsInstance = Pick<ServiceRegistration, "address" | "port" | "tags" | "notReady">;

/** The maximum number of instances in an answer. */
export const DNS_INSTANCES_MAX = 256;

const REFUSED: DnsAnswer = { status: "refused", records: [], additional: [] };
const UNKNOWN: DnsAnswer = { status: "unknown", records: [], additional: [] };
const NOTHING: DnsAnswer = { status: "found", records: [], additional: [] };

/** Returns the service that must be looked up to answer a question, or undefined if there is none. */
export function serviceAskedFor(name: string, domain: string): { namespace: string; service: string } | undefined {
  const parsed = parseDnsName(name, domain);
  return parsed?.kind === "service" ? { namespace: parsed.namespace, service: parsed.service } : undefined;
}

/**
 * Answers a DNS question, given the instances of the service that it asks for. Instances whose checks do not pass are
 * left out. The others are shuffled to spread the load, because most programs use the first record.
 */
export function answerDns(
  { name, type }: DnsQuestion,
  domain: string,
  instances: Iterable<DnsInstance>,
  random: Random,
): DnsAnswer {
  const parsed = parseDnsName(name, domain);
  if (parsed === undefined) return REFUSED;
  if (parsed.kind === "unknown") return UNKNOWN;
  if (parsed.kind === "empty") return NOTHING;
  if (parsed.kind === "address") return { ...NOTHING, records: addressRecords(name, type, [parsed.address]) };
  const tagged = [...instances].filter(({ tags }) => parsed.tag === "" || hasTag(tags, parsed.tag));
  if (tagged.length === 0) return UNKNOWN;
  const working = sample(
    tagged.filter(({ notReady }) => !notReady),
    random,
  );
  if (type === "SRV") return serviceRecords(name, domain, working);
  return { ...NOTHING, records: addressRecords(name, type, [...new Set(working.map(({ address }) => address))]) };
}

function hasTag(tags: readonly string[] | null, wanted: string): boolean {
  return (tags ?? []).some((tag) => tag.toLowerCase() === wanted);
}

/** Returns as many of the items as an answer may contain, in a random order. */
function sample<T>(items: T[], random: Random): T[] {
  const count = Math.min(items.length, DNS_INSTANCES_MAX);
  for (let at = 0; at < count; at++) {
    const other = at + random.below(items.length - at);
    [items[at], items[other]] = [items[other] as T, items[at] as T];
  }
  return items.slice(0, count);
}

function serviceRecords(name: string, domain: string, instances: readonly DnsInstance[]): DnsAnswer {
  const withPort = instances.filter(({ port }) => port > 0);
  const records = withPort.map(
    ({ address, port }): DnsRecord => ({
      type: "SRV",
      name,
      target: dnsNameOfAddress(address, domain) ?? address,
      port,
    }),
  );
  const additional = [...new Set(withPort.map(({ address }) => address))].flatMap((address) => {
    const target = dnsNameOfAddress(address, domain);
    return target === undefined ? [] : addressRecords(target, "ANY", [address]);
  });
  return { status: "found", records, additional };
}

/** Returns the addresses of the wanted type. If there are only host names, returns a CNAME record for the first one. */
function addressRecords(name: string, type: string, addresses: readonly string[]): DnsRecord[] {
  const isWanted = (kind: string): boolean => type === kind || type === "ANY";
  const records = addresses.flatMap((data): DnsRecord[] => {
    if (isIpv4(data)) return isWanted("A") ? [{ type: "A", name, data }] : [];
    return hexOfIpv6(data) !== undefined && isWanted("AAAA") ? [{ type: "AAAA", name, data }] : [];
  });
  const host = addresses.find((address) => address !== "");
  const hasIps = addresses.some((address) => isIpv4(address) || hexOfIpv6(address) !== undefined);
  const isAddress = isWanted("A") || isWanted("AAAA") || type === "CNAME";
  return host === undefined || hasIps || !isAddress ? records : [{ type: "CNAME", name, data: host }];
}
