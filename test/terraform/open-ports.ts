import { blocks, type State, textsIn, type Values } from "./state.ts";

interface Rule {
  readonly protocol: unknown;
  /** Single ports, or ranges such as `1-65535`. */
  readonly ports: readonly string[];
  readonly sources: readonly string[];
}

const EVERYBODY = ["0.0.0.0/0"];
/** The shortest prefix of a private range. A shorter one counts as the world, even if it is only a part of it. */
const PREFIX_BITS_MIN = 8;

/** The rules for incoming traffic in each type of resource. */
const readers = new Map<string, (values: Values) => Rule[]>([
  ["aws_security_group", (group) => blocks(group.ingress).map(awsRule)],
  ["aws_lb", (balancer) => (textsIn(balancer.security_groups).length > 0 ? [] : [unfiltered])],
  ["google_compute_firewall", googleRules],
  ["azurerm_network_security_group", (group) => blocks(group.security_rule).flatMap(azureRules)],
  ["azurerm_subnet_network_security_group_association", () => []],
  ["digitalocean_firewall", (firewall) => blocks(firewall.inbound_rule).map(dropletRule)],
  ["digitalocean_loadbalancer", digitalOceanBalancerRules],
]);

const unfiltered: Rule = { protocol: "all", ports: [], sources: EVERYBODY };

/** Returns the ports that anybody on the internet may reach, such as `443/tcp`. */
export function portsOpenToWorld(state: State): string[] {
  const rules = state.resources.flatMap(({ type, values }) => {
    const read = readers.get(type);
    if (!read && /firewall|security_(group|rule)/.test(type)) throw new Error(`open-ports.ts cannot read ${type} yet`);
    return read?.(values) ?? [];
  });
  const open = [...rules, ...dropletsWithoutFirewall(state)].filter(({ sources }) => sources.some(isWorld));
  return [...new Set(open.flatMap(describePorts))].sort();
}

function describePorts({ protocol, ports }: Rule): string[] {
  return (ports.length > 0 ? ports : ["all"]).map((port) => `${port}/${String(protocol).toLowerCase()}`);
}

function isWorld(source: string): boolean {
  return ["*", "Internet"].includes(source) || Number(source.split("/")[1]) < PREFIX_BITS_MIN;
}

function awsRule(rule: Values): Rule {
  const range = [...new Set([rule.from_port, rule.to_port])].map(String).join("-");
  return { protocol: rule.protocol, ports: [range], sources: textsIn([rule.cidr_blocks, rule.ipv6_cidr_blocks]) };
}

function googleRules(firewall: Values): Rule[] {
  if (firewall.direction === "EGRESS") return [];
  const named = textsIn([firewall.source_ranges, firewall.source_tags, firewall.source_service_accounts]);
  const sources = named.length > 0 ? named : EVERYBODY;
  return blocks(firewall.allow).map(({ protocol, ports }) => ({ protocol, ports: textsIn(ports), sources }));
}

function azureRules(rule: Values): Rule[] {
  if (rule.direction !== "Inbound" || rule.access !== "Allow") return [];
  const ports = textsIn([rule.destination_port_range, rule.destination_port_ranges]);
  return [
    { protocol: rule.protocol, ports, sources: textsIn([rule.source_address_prefix, rule.source_address_prefixes]) },
  ];
}

function dropletRule(rule: Values): Rule {
  return { protocol: rule.protocol, ports: textsIn(rule.port_range), sources: textsIn(rule.source_addresses) };
}

function digitalOceanBalancerRules(balancer: Values): Rule[] {
  const { allow, deny } = blocks(balancer.firewall)[0] ?? {};
  if (textsIn(deny).includes("cidr:0.0.0.0/0")) return [];
  const sources = textsIn(allow).length > 0 ? textsIn(allow) : EVERYBODY;
  return blocks(balancer.forwarding_rule).map((rule) => ({
    protocol: rule.entry_protocol,
    ports: [String(rule.entry_port)],
    sources,
  }));
}

/** Unlike the machines of the other clouds, a droplet accepts everything unless a firewall names one of its tags. */
function dropletsWithoutFirewall({ resources }: State): Rule[] {
  const tagsOf = (type: string) =>
    resources.filter((each) => each.type === type).map(({ values }) => textsIn(values.tags));
  const covered = tagsOf("digitalocean_firewall").flat();
  return tagsOf("digitalocean_droplet")
    .filter((tags) => !tags.some((tag) => covered.includes(tag)))
    .map(() => unfiltered);
}
