/** The meaning of a DNS name within the domain that is used for service discovery. */
export type DnsName =
  /** All instances of a service, or only those with a tag. The tag is empty if the name has none. */
  | { readonly kind: "service"; readonly namespace: string; readonly service: string; readonly tag: string }
  /** An address that is written as a name, because SRV records can only point to names. */
  | { readonly kind: "address"; readonly address: string }
  /** The domain itself, or a name such as `service` that has no records but has names below it. */
  | { readonly kind: "empty" }
  /** There is no such name. */
  | { readonly kind: "unknown" };

const DEFAULT_NAMESPACE = "default";
const UNKNOWN: DnsName = { kind: "unknown" };

/**
 * Reads names of these forms below `domain`. It returns undefined for the names of other domains.
 *
 * - `web.service`, and `v2.web.service` with a tag
 * - `_web._tcp.service` (RFC 2782), and `_web._v2.service` with a tag
 * - `web.service.shop.ns` for a service of the namespace `shop`
 * - `7f000001.addr` for an address
 */
export function parseDnsName(name: string, domain: string): DnsName | undefined {
  const labels = name.toLowerCase().replace(/\.$/, "").split(".");
  if (labels.pop() !== domain) return undefined;
  const namespace = labels.at(-1) === "ns" && labels.length >= 2 ? labels.splice(-2)[0] : undefined;
  const kind = labels.pop();
  if (kind === undefined) return { kind: "empty" };
  if (kind === "addr" && namespace === undefined) return addressName(labels);
  if (kind !== "service") return UNKNOWN;
  return labels.length === 0 ? { kind: "empty" } : serviceName(labels, namespace ?? DEFAULT_NAMESPACE);
}

function serviceName(labels: readonly string[], namespace: string): DnsName {
  const [first = "", second = ""] = labels;
  if (labels.length === 2 && first.startsWith("_") && second.startsWith("_")) {
    const tag = second.slice(1);
    return { kind: "service", namespace, service: first.slice(1), tag: tag === "tcp" || tag === "udp" ? "" : tag };
  }
  return { kind: "service", namespace, service: labels.at(-1) as string, tag: labels.slice(0, -1).join(".") };
}

function addressName([text = "", ...others]: readonly string[]): DnsName {
  if (text === "") return { kind: "empty" };
  const bytes = /^([\da-f]{8}|[\da-f]{32})$/.test(text) && others.length === 0 ? (text.match(/../g) ?? []) : [];
  if (bytes.length === 4) return { kind: "address", address: bytes.map((byte) => Number.parseInt(byte, 16)).join(".") };
  return bytes.length === 16 ? { kind: "address", address: (text.match(/..../g) ?? []).join(":") } : UNKNOWN;
}

/** Writes an IP address as a name below `domain`. Returns undefined if the text is not an address. */
export function dnsNameOfAddress(address: string, domain: string): string | undefined {
  const hex = isIpv4(address) ? hexOfIpv4(address) : hexOfIpv6(address);
  return hex === undefined ? undefined : `${hex}.addr.${domain}`;
}

export function isIpv4(text: string): boolean {
  const parts = text.split(".");
  return parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256);
}

function hexOfIpv4(text: string): string {
  return text
    .split(".")
    .map((part) => Number(part).toString(16).padStart(2, "0"))
    .join("");
}

/** Returns the 32 hexadecimal digits of an IPv6 address, or undefined if the string is not an IPv6 address. */
export function hexOfIpv6(text: string): string | undefined {
  const mapped = /^(.*:)(\d+\.\d+\.\d+\.\d+)$/.exec(text);
  if (mapped && isIpv4(mapped[2] as string)) {
    const hex = hexOfIpv4(mapped[2] as string);
    return hexOfIpv6(`${mapped[1]}${hex.slice(0, 4)}:${hex.slice(4)}`);
  }
  const [head = "", tail, ...more] = text.split("::");
  if (more.length > 0 || !text.includes(":")) return undefined;
  const groupsOf = (part: string): string[] => (part === "" ? [] : part.split(":"));
  const [before, after] = [groupsOf(head), groupsOf(tail ?? "")];
  const missing = 8 - before.length - after.length;
  if (tail === undefined ? missing !== 0 : missing < 1) return undefined;
  const groups = [...before, ...Array.from({ length: missing }, () => "0"), ...after];
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined;
  return groups.map((group) => group.toLowerCase().padStart(4, "0")).join("");
}
