import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Values } from "../state.ts";
import { type Attribute, type Block, mapValues, type Type } from "./schema.ts";

/**
 * Plans a change. It never asks for a replacement, because schemas do not say which attributes force one. Like most
 * real providers, it keeps the computed attributes of a resource that exists.
 */
export function plan(block: Block, prior: Values | null, proposed: Values | null): Values | null {
  if (proposed === null || isDeepStrictEqual(prior, proposed)) return proposed;
  return mapAttributes(block, proposed, (value, [flags]) => {
    if (flags.includes("write_only")) return null;
    return value === null && flags.includes("computed") ? undefined : value;
  });
}

/** Invents the computed attributes that have no value yet. The seed determines them, and begins with the type. */
export function complete(block: Block, values: Values, seed: string): Values {
  return mapAttributes(block, values, (value, [flags, valueType], name) => {
    if (value !== undefined) return value;
    // An invented element of an optional collection would look like a firewall rule or a disk that the module asked for.
    if (flags.includes("optional") && Array.isArray(valueType)) return valueType[0] === "map" ? {} : [];
    return invent(valueType, name, seed);
  });
}

/** Changes each attribute, except in sets of blocks, whose elements Terraform could not recognize afterwards. */
function mapAttributes(
  block: Block,
  values: Values,
  change: (value: unknown, attribute: Attribute, name: string) => unknown,
): Values {
  return mapValues(block, (member, name) => {
    const value = values[name];
    if (Array.isArray(member)) return change(value, member, name);
    if (member.nesting !== "list" || !Array.isArray(value)) return value;
    return value.map((each: Values) => mapAttributes(member.block, each, change));
  });
}

function invent(type: Type, name: string, seed: string): unknown {
  const hash = createHash("sha256").update(`${seed} ${name}`).digest();
  if (type === "bool") return false;
  if (type === "number") return hash.readUInt16BE();
  if (typeof type === "string") return inventText(name, seed, hash);
  if (type[0] === "object") return mapValues(type[1], (member, key) => invent(member, key, `${seed} ${name}`));
  if (type[0] === "map") return {};
  return [1, 2, 3].map((index) => invent(type[1], name, `${seed} ${index}`));
}

function inventText(name: string, seed: string, hash: Buffer): string {
  const word = hash.toString("hex", 0, 6);
  if (/cidr|ip_range/.test(name)) return `10.${hash[0]}.0.0/16`;
  if (/private_ip|network_ip|address_private/.test(name)) return `10.${hash.subarray(0, 3).join(".")}`;
  if (/(^|_)(ip|address)$/.test(name)) return `198.18.${hash.subarray(0, 2).join(".")}`;
  if (/dns_name|fqdn/.test(name)) return `${word}.example.com`;
  if (/(^|_)(url|uri|self_link)$/.test(name)) return `https://${word}.example.com/`;
  if (name === "email") return `${word}@example.com`;
  if (name === "arn") return `arn:aws:service:region:123456789012:${word}`;
  if (name === "json") return "{}";
  // DigitalOcean returns the IDs of machines as text, and expects them as numbers.
  if (name === "id" && seed.startsWith("digitalocean_")) return String(hash.readUInt32BE());
  return `${name.replaceAll("_", "-")}-${word}`;
}
