import { ownMember } from "#core/base";
import { formatRfc3339 } from "#core/values";
import { type CertificateRequest, type MadeCertificate, makeCertificate } from "../certificates/certificate.ts";
import type { Dependency, DependencyOf } from "../data/dependency.ts";
import type { Answer } from "../data/snapshot.ts";
import type { Certificate } from "../session/host.ts";
import { refused, type WorldTools } from "./answers.ts";
import { consulAnswer, keyFolderOf } from "./consul-answers.ts";
import type {
  CheckRow,
  InstanceRow,
  KeyRow,
  LeafRow,
  NodeRow,
  NodeServices,
  RootRow,
  ServiceRow,
} from "./consul-rows.ts";

type TextMap = Readonly<Record<string, string>>;

interface CheckData {
  readonly id: string;
  readonly status: string;
  readonly name?: string;
  readonly output?: string;
  readonly notes?: string;
}

interface ServiceData {
  readonly name: string;
  readonly id?: string;
  readonly port?: number;
  readonly address?: string;
  readonly tags?: readonly string[];
  readonly meta?: TextMap;
  readonly weights?: { readonly passing?: number; readonly warning?: number };
  readonly tagged_addresses?: Readonly<Record<string, { readonly address: string; readonly port: number }>>;
  readonly enable_tag_override?: boolean;
  readonly connect_native?: boolean;
  readonly kind?: string;
  readonly destination?: string;
  readonly checks?: readonly CheckData[];
}

interface NodeData {
  readonly node: string;
  readonly address: string;
  readonly id?: string;
  readonly meta?: TextMap;
  readonly tagged_addresses?: TextMap;
  readonly checks?: readonly CheckData[];
  readonly services?: readonly ServiceData[];
}

export interface ConsulData {
  readonly kv?: Readonly<Record<string, string | { readonly value: string; readonly flags?: number }>>;
  readonly nodes?: readonly NodeData[];
}

const DATACENTER = "dc1";
/** Every object in an answer has these indexes, because a data file has no history of changes. */
const INDEXES = { CreateIndex: 10, ModifyIndex: 10 };
const AUTHORITY_DAYS = 3650;
const TRUST_DOMAIN = "11111111-2222-3333-4444-555555555555.consul";
const LEAF_DAYS = 3;

/**
 * The node of the Consul agent. Consul lists itself in its catalog, so this node exists in addition to those in the
 * data file.
 */
const agentNode: NodeData = {
  node: "agent-one",
  address: "127.0.0.1",
  id: "00000000-0000-4000-8000-000000000001",
  tagged_addresses: { lan: "127.0.0.1", wan: "127.0.0.1" },
  checks: [{ id: "serfHealth", status: "passing", name: "Serf Health Status", output: "Agent alive and reachable" }],
  services: [{ name: "consul", port: 8300 }],
};

const idOf = (service: ServiceData): string => service.id ?? service.name;

/** Answers requests to Consul from a data file. */
export class ConsulWorld {
  readonly #data: ConsulData;
  readonly #tools: WorldTools;
  #authority: Certificate | string | undefined;
  readonly #nodes: readonly NodeData[];

  constructor(data: ConsulData, tools: WorldTools) {
    this.#data = data;
    this.#tools = tools;
    this.#nodes = [agentNode, ...(data.nodes ?? [])];
  }

  answerTo(dependency: Dependency): Answer {
    if ("datacenter" in dependency && dependency.datacenter !== "" && dependency.datacenter !== DATACENTER)
      return refused("Unexpected response code: 500 (No path to datacenter)");
    const body = this.#bodyFor(dependency);
    return typeof body === "string" ? refused(body) : consulAnswer(dependency, body);
  }

  /** Returns the response that Consul would send, or the text of an error. */
  #bodyFor(dependency: Dependency): unknown {
    switch (dependency.kind) {
      case "key":
        return ownMember(this.#data.kv, dependency.path) === undefined ? undefined : [this.#key(dependency.path)];
      case "keyList":
        return this.#keyList(keyFolderOf(dependency.prefix));
      case "service":
        return this.#instances(dependency);
      case "services":
        return this.#services();
      case "nodes":
        return this.#nodes.map(nodeRow);
      case "node":
        return this.#node(dependency.node || agentNode.node);
      case "datacenters":
        return [DATACENTER];
      case "caRoots":
        return this.#roots();
      case "caLeaf":
        return this.#leaf(dependency.service);
      default:
        return undefined;
    }
  }

  #key(path: string): KeyRow {
    const entry = this.#data.kv?.[path] ?? "";
    const { value, flags = 0 } = typeof entry === "string" ? { value: entry } : entry;
    return { Key: path, Value: value, Flags: flags, ...INDEXES };
  }

  #keyList(folder: string): KeyRow[] {
    const paths = Object.keys(this.#data.kv ?? {}).filter((path) => path.startsWith(folder));
    return paths.map((path) => this.#key(path));
  }

  #instances(wanted: DependencyOf<"service">): InstanceRow[] {
    const isWanted = (service: ServiceData): boolean => {
      if (!wanted.isConnect) return service.name === wanted.service;
      const isProxy = service.kind === "connect-proxy" && service.destination === wanted.service;
      return isProxy || (service.connect_native === true && service.name === wanted.service);
    };
    return this.#nodes.flatMap((node) =>
      (node.services ?? []).filter(isWanted).map((service) => instanceRow(node, service)),
    );
  }

  #services(): Record<string, string[]> {
    const tags = new Map<string, string[]>();
    for (const service of this.#nodes.flatMap((node) => node.services ?? []))
      tags.set(service.name, [...new Set([...(tags.get(service.name) ?? []), ...(service.tags ?? [])])]);
    return Object.fromEntries(tags);
  }

  #node(name: string): NodeServices | null {
    const node = this.#nodes.find((candidate) => candidate.node === name);
    if (node === undefined) return null;
    const services = (node.services ?? []).map((service) => [idOf(service), serviceRow(service)] as const);
    return { Node: nodeRow(node), Services: Object.fromEntries(services) };
  }

  #roots(): { Roots: RootRow[] } | string {
    const made = this.#certificateAuthority();
    if (typeof made === "string") return made;
    const ID = colonHex(this.#tools, 20);
    return { Roots: [{ ID, Name: "Consul CA Root Cert", RootCert: made.certPem, Active: true, ...INDEXES }] };
  }

  /** Returns the certificate authority of the mesh. It is created on first use. */
  #certificateAuthority(): Certificate | string {
    const request = { commonName: "Consul CA", days: AUTHORITY_DAYS, isAuthority: true } as const;
    this.#authority ??= this.#certificate({ ...request, uris: [`spiffe://${TRUST_DOMAIN}`] });
    return this.#authority;
  }

  #certificate(request: Omit<CertificateRequest, "keyKind">): MadeCertificate | string {
    const { cryptography, nowMs, random } = this.#tools;
    if (cryptography === undefined) return "no certificate authority is known";
    return makeCertificate({ ...request, keyKind: "ecdsa" }, { cryptography, nowMs, random });
  }

  #leaf(service: string): LeafRow | string {
    const uri = `spiffe://${TRUST_DOMAIN}/ns/default/dc/${DATACENTER}/svc/${service}`;
    const authority = this.#certificateAuthority();
    if (typeof authority === "string") return authority;
    const made = this.#certificate({ commonName: service, uris: [uri], days: LEAF_DAYS, authority });
    if (typeof made === "string") return made;
    const { nowMs } = this.#tools;
    return {
      SerialNumber: made.serial,
      CertPEM: made.certPem,
      PrivateKeyPEM: made.keyPem,
      Service: service,
      ServiceURI: uri,
      ValidAfter: timeText(nowMs),
      ValidBefore: timeText(nowMs + LEAF_DAYS * 86_400_000),
      ...INDEXES,
    };
  }
}

function colonHex({ random }: WorldTools, bytes: number): string {
  return Array.from({ length: bytes }, () => random.below(256).toString(16).padStart(2, "0")).join(":");
}

function nodeRow(node: NodeData): NodeRow {
  return {
    ID: node.id ?? "",
    Node: node.node,
    Address: node.address,
    Datacenter: DATACENTER,
    TaggedAddresses: node.tagged_addresses,
    Meta: node.meta,
  };
}

function serviceRow(service: ServiceData): ServiceRow {
  const addresses = Object.entries(service.tagged_addresses ?? {}).map(
    ([name, { address, port }]) => [name, { Address: address, Port: port }] as const,
  );
  return {
    ID: idOf(service),
    Service: service.name,
    Tags: service.tags,
    Meta: service.meta,
    Port: service.port,
    Address: service.address,
    TaggedAddresses: Object.fromEntries(addresses),
    Weights: { Passing: service.weights?.passing, Warning: service.weights?.warning },
    EnableTagOverride: service.enable_tag_override,
  };
}

function instanceRow(node: NodeData, service: ServiceData): InstanceRow {
  const owner = { ServiceID: idOf(service), ServiceName: service.name, ServiceTags: service.tags };
  const ofNode = (node.checks ?? []).map((check) => checkRow(node, check));
  const ofService = (service.checks ?? []).map((check) => ({ ...checkRow(node, check), ...owner }));
  return { Node: nodeRow(node), Service: serviceRow(service), Checks: [...ofNode, ...ofService] };
}

function checkRow({ node }: NodeData, { id, name, status, notes, output }: CheckData): CheckRow {
  return { Node: node, CheckID: id, Name: name, Status: status, Notes: notes, Output: output };
}

function timeText(timeMs: number): string {
  return formatRfc3339({ seconds: Math.floor(timeMs / 1000), nanoseconds: 0, offsetMinutes: 0 });
}
