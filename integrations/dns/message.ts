import dnsPacket, { type Answer, type OptAnswer, type Packet, type Question } from "dns-packet";
import type { DnsAnswer, DnsQuestion, DnsRecord } from "#core/discovery";

/** The answer to a question, or undefined if the services are not known at the moment. */
export type Reply = DnsAnswer | undefined;

/** The reply codes of RFC 1035. */
const CODES = { found: 0, malformed: 1, failed: 2, unknown: 3, unsupported: 4, refused: 5 } as const;

/** The largest UDP response for a client without EDNS. */
const PLAIN_BYTES_MAX = 512;
/** The largest UDP response that avoids IP fragmentation. */
const UDP_BYTES_MAX = 1_232;
export const TCP_BYTES_MAX = 65_535;
const OPCODE_BITS = 0x7800;

/** A question as it arrived. */
export interface Query {
  readonly packet: Packet;
  readonly question: DnsQuestion | undefined;
  /** The maximum size of the answer over UDP. */
  readonly udpBytesMax: number;
}

/** Parses a message. Returns undefined if it is malformed or is not a query. */
export function readQuery(bytes: Uint8Array): Query | undefined {
  let packet: Packet;
  try {
    packet = dnsPacket.decode(Buffer.from(bytes));
  } catch {
    return undefined;
  }
  // Ignore responses. Otherwise two servers could reply to each other forever.
  if (packet.type !== "query") return undefined;
  const only = packet.questions?.length === 1 ? packet.questions[0] : undefined;
  const asked = optionOf(packet)?.udpPayloadSize ?? PLAIN_BYTES_MAX;
  return {
    packet,
    question: only && { name: only.name, type: only.type },
    udpBytesMax: Math.min(Math.max(asked, PLAIN_BYTES_MAX), UDP_BYTES_MAX),
  };
}

function optionOf({ additionals }: Packet): OptAnswer | undefined {
  return additionals?.find((record): record is OptAnswer => record.type === "OPT");
}

/**
 * Writes the reply to a question. If it is longer than `bytesMax`, records are dropped and the reply is marked as
 * truncated.
 */
export function writeReply(query: Query, reply: Reply, domain: string, bytesMax: number): Buffer {
  const isStandard = ((query.packet.flags ?? 0) & OPCODE_BITS) === 0;
  if (!isStandard) return encode(query, CODES.unsupported);
  if (!query.question) return encode(query, CODES.malformed);
  if (reply === undefined) return encode(query, CODES.failed);
  const code = CODES[reply.status];
  const isEmpty = reply.records.length === 0 && reply.status !== "refused";
  const authorities = isEmpty ? [authority(domain)] : [];
  const answers = reply.records.map(recordOf);
  try {
    const whole = encode(query, code, { answers, authorities, additionals: reply.additional.map(recordOf) });
    if (whole.length <= bytesMax) return whole;
    for (let count = answers.length; ; count = Math.floor(count / 2)) {
      const flags = count < answers.length ? dnsPacket.TRUNCATED_RESPONSE : 0;
      const part = encode(query, code, { answers: answers.slice(0, count), authorities, flags });
      if (part.length <= bytesMax || count === 0) return part;
    }
  } catch {
    // Encoding fails if a job has given its service an address that is not a valid DNS name.
    return encode(query, CODES.failed);
  }
}

function encode({ packet }: Query, code: number, content: Packet = {}): Buffer {
  const { id, questions = [], flags = 0 } = packet;
  const option: Answer[] = optionOf(packet) ? [newOption()] : [];
  return dnsPacket.encode({
    id,
    type: "response",
    flags: (flags & dnsPacket.RECURSION_DESIRED) | dnsPacket.AUTHORITATIVE_ANSWER | (content.flags ?? 0) | code,
    questions: questions as Question[],
    answers: content.answers ?? [],
    authorities: content.authorities ?? [],
    additionals: [...(content.additionals ?? []), ...option],
  });
}

function newOption(): OptAnswer {
  const base = { type: "OPT", name: ".", extendedRcode: 0, ednsVersion: 0, flags: 0, flag_do: false } as const;
  return { ...base, udpPayloadSize: UDP_BYTES_MAX, options: [] };
}

/** The TTL of all records. They must not be cached, because instances come and go at any time. */
const TTL_S = 0;

function recordOf(record: DnsRecord): Answer {
  const { type, name } = record;
  if (type !== "SRV") return { type, name, ttl: TTL_S, data: record.data };
  return { type, name, ttl: TTL_S, data: { priority: 1, weight: 1, port: record.port, target: record.target } };
}

/** Returns the SOA record of the domain, which also tells resolvers not to cache negative answers. */
function authority(domain: string): Answer {
  const data = {
    mname: `ns.${domain}`,
    rname: `hostmaster.${domain}`,
    serial: 1,
    refresh: 3600,
    retry: 600,
    expire: 86_400,
  };
  return { type: "SOA", name: domain, ttl: TTL_S, data: { ...data, minimum: TTL_S } };
}
