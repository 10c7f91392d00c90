import { sha1 } from "@noble/hashes/legacy.js";
import { type Random, utf8Encode } from "#core/base";
import { type IpAddress, parseIp } from "#core/values";
import { base64OfBytes, decodeBytes } from "../format/base-encoding.ts";
import { formatTime } from "../format/time-layout.ts";
import { utcMoment } from "../format/time-value.ts";
import type { Certificate, Cryptography, Signature } from "../session/host.ts";
import {
  bitString,
  elements,
  encode,
  integer,
  nothing,
  objectId,
  octetString,
  sequence,
  Tag,
  tagged,
  text,
  truth,
} from "./der.ts";

/** The contents of a certificate to create. */
export interface CertificateRequest {
  readonly commonName: string;
  readonly addresses?: readonly string[];
  readonly dnsNames?: readonly string[];
  readonly uris?: readonly string[];
  readonly days: number;
  readonly isAuthority?: boolean;
  readonly keyKind: Signature["algorithm"];
  /** The key that the certificate is for. With an `authority`, the public key is enough. Without a key, one is created. */
  readonly keyPem?: string;
  /** The certificate authority that signs the certificate. Without it, the certificate is self-signed. */
  readonly authority?: Certificate;
}

interface CertificateTools {
  readonly nowMs: number;
  readonly random: Random;
  readonly cryptography: Cryptography;
}

/** The object identifiers that certificates use (RFC 5280). */
const ids = {
  commonName: "2.5.4.3",
  subjectKeyIdentifier: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAlternativeName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  authorityKeyIdentifier: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuthentication: "1.3.6.1.5.5.7.3.1",
  clientAuthentication: "1.3.6.1.5.5.7.3.2",
} as const;

const DAY_MS = 86_400_000;
const SERIAL_BYTES = 16;
/** The start of the year 2050. Later times must be written with a four-digit year (RFC 5280, section 4.1.2.5). */
const UTC_TIME_END_MS = 2_524_608_000_000;
const LINE = 64;

/** A certificate and its serial number, written as `0a:1b:…`. */
export interface MadeCertificate extends Certificate {
  readonly serial: string;
}

/**
 * Creates an X.509 certificate (RFC 5280) and, if needed, its private key. Returns an error message if the request is
 * invalid.
 */
export function makeCertificate(request: CertificateRequest, tools: CertificateTools): MadeCertificate | string {
  const wrong = request.addresses?.find((address) => parseIp(address) === undefined);
  if (wrong !== undefined) return `${JSON.stringify(wrong)} is not an IP address`;
  const keyPem = request.keyPem ?? tools.cryptography.generatePrivateKey(request.keyKind);
  const publicKey = tools.cryptography.publicKey(keyPem);
  if (publicKey === undefined) return "the private key cannot be read";
  const issuer = request.authority === undefined ? nameOf(request.commonName) : subjectOf(request.authority.certPem);
  if (issuer === undefined) return "the authority's certificate cannot be read";
  const signingKey = request.authority?.keyPem ?? keyPem;
  const algorithm = tools.cryptography.sign(signingKey, Uint8Array.of())?.algorithm;
  if (algorithm === undefined) return "the authority's key cannot be read";
  const serial = serialNumber(tools.random);
  const body = toBeSigned(request, { issuer, publicKey, algorithm, tools, signingKey, serial });
  const signature = tools.cryptography.sign(signingKey, body);
  if (signature === undefined) return "the authority's key cannot sign";
  const whole = sequence(body, algorithmOf(algorithm), bitString(signature.bytes));
  return { certPem: pem("CERTIFICATE", whole), keyPem, serial: Array.from(serial, hexByte).join(":") };
}

interface Parts {
  readonly issuer: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly algorithm: Signature["algorithm"];
  readonly signingKey: string;
  readonly serial: Uint8Array;
  readonly tools: CertificateTools;
}

/** Creates a random serial number. Its top bits are set so that it is positive and has no leading zeros. */
function serialNumber(random: Random): Uint8Array {
  const serial = random.bytes(SERIAL_BYTES);
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  return serial;
}

function hexByte(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}

function toBeSigned(request: CertificateRequest, parts: Parts): Uint8Array {
  const { nowMs } = parts.tools;
  return sequence(
    tagged(0, true, integer(Uint8Array.of(2))),
    integer(parts.serial),
    algorithmOf(parts.algorithm),
    parts.issuer,
    sequence(time(nowMs), time(nowMs + request.days * DAY_MS)),
    nameOf(request.commonName),
    parts.publicKey,
    tagged(3, true, sequence(...extensions(request, parts))),
  );
}

const signatureIds: Readonly<Record<Signature["algorithm"], string>> = {
  rsa: "1.2.840.113549.1.1.11",
  ecdsa: "1.2.840.10045.4.3.2",
  ed25519: "1.3.101.112",
};

function algorithmOf(algorithm: Signature["algorithm"]): Uint8Array {
  const id = objectId(signatureIds[algorithm]);
  return algorithm === "rsa" ? sequence(id, nothing) : sequence(id);
}

function nameOf(commonName: string): Uint8Array {
  return sequence(encode(Tag.set, sequence(objectId(ids.commonName), text(commonName))));
}

function time(timeMs: number): Uint8Array {
  const isShort = timeMs < UTC_TIME_END_MS;
  const shown = formatTime(utcMoment(timeMs), isShort ? "060102150405Z" : "20060102150405Z");
  return encode(isShort ? Tag.utcTime : Tag.generalizedTime, utf8Encode(shown));
}

function extension(id: string, isCritical: boolean, value: Uint8Array): Uint8Array {
  return sequence(objectId(id), ...(isCritical ? [truth] : []), octetString(value));
}

const DIGITAL_SIGNATURE_AND_KEY_ENCIPHERMENT = 0xa0;
const SIGN_CERTIFICATES = 0x04;

function extensions(request: CertificateRequest, { publicKey, signingKey, tools }: Parts): readonly Uint8Array[] {
  const usage = DIGITAL_SIGNATURE_AND_KEY_ENCIPHERMENT | (request.isAuthority === true ? SIGN_CERTIFICATES : 0);
  const issuerKey = tools.cryptography.publicKey(signingKey) ?? publicKey;
  const made = [
    extension(ids.keyUsage, true, bitString(Uint8Array.of(usage), request.isAuthority === true ? 2 : 5)),
    extension(
      ids.extendedKeyUsage,
      false,
      sequence(objectId(ids.serverAuthentication), objectId(ids.clientAuthentication)),
    ),
    extension(ids.basicConstraints, true, sequence(...(request.isAuthority === true ? [truth] : []))),
    extension(ids.subjectKeyIdentifier, false, octetString(keyId(publicKey))),
    extension(ids.authorityKeyIdentifier, false, sequence(tagged(0, false, keyId(issuerKey)))),
  ];
  const names = alternativeNames(request);
  return names.length === 0 ? made : [...made, extension(ids.subjectAlternativeName, false, sequence(...names))];
}

function alternativeNames({ dnsNames = [], addresses = [], uris = [] }: CertificateRequest): Uint8Array[] {
  return [
    ...dnsNames.map((name) => tagged(2, false, utf8Encode(name))),
    ...addresses.flatMap((address) => {
      const ip = parseIp(address);
      return ip === undefined ? [] : [tagged(7, false, addressBytes(ip))];
    }),
    ...uris.map((uri) => tagged(6, false, utf8Encode(uri))),
  ];
}

function addressBytes({ bits, value }: IpAddress): Uint8Array {
  return Uint8Array.from({ length: bits / 8 }, (_, index) => Number((value >> BigInt(bits - 8 - 8 * index)) & 255n));
}

/** Identifies a key by the SHA-1 hash of its bits, which are the last element of the SubjectPublicKeyInfo. */
function keyId(publicKey: Uint8Array): Uint8Array {
  const bits = elements(elements(publicKey)?.[0]?.content ?? Uint8Array.of())?.at(-1)?.content;
  return sha1(bits?.subarray(1) ?? publicKey);
}

/** Returns the encoded subject of a certificate, or undefined if the certificate cannot be read. */
export function subjectOf(certificatePem: string): Uint8Array | undefined {
  const encoded = /-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----/.exec(certificatePem)?.[1];
  const bytes = decodeBytes((encoded ?? "").replace(/\s+/g, ""), "base64");
  if (typeof bytes === "string") return undefined;
  const body = elements(elements(bytes)?.[0]?.content ?? Uint8Array.of())?.[0];
  const fields = body === undefined ? undefined : elements(body.content);
  // The fields are version, serial number, algorithm, issuer, validity and subject. The version has the tag 0xa0 and is
  // optional.
  return fields?.[fields[0]?.tag === 0xa0 ? 5 : 4]?.whole;
}

function pem(label: string, bytes: Uint8Array): string {
  const encoded = base64OfBytes(bytes);
  const lines = Array.from({ length: Math.ceil(encoded.length / LINE) }, (_, at) =>
    encoded.slice(at * LINE, (at + 1) * LINE),
  );
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}
