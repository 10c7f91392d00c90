import { hmac } from "@noble/hashes/hmac.js";
import { sha1 } from "@noble/hashes/legacy.js";
import { scrypt } from "@noble/hashes/scrypt.js";
import { sha256, sha512 } from "@noble/hashes/sha2.js";
import bcrypt from "bcryptjs";
import { toHex } from "#core/base";
import { type CertificateRequest, makeCertificate, subjectOf } from "../certificates/certificate.ts";
import type { TemplateFunction } from "../evaluation/function.ts";
import { base64OfBytes, decodeBytes } from "../format/base-encoding.ts";
import { intValue, text } from "../functions/define.ts";
import type { Certificate, Cryptography } from "../session/host.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { bytesOfText, textOfBytes } from "../values/bytes.ts";
import { plainText, Struct, type StructType, type Value } from "../values/value.ts";
import { sprig, textsOf, toBig } from "./define.ts";
import { derivePassword } from "./derive-password.ts";

const declare = sprig("cryptography");
const local = sprig("cryptography", "local");
const BCRYPT_COST = 10;
/** A bcrypt hash takes about as long as this many steps, and the scrypt hash of `derivePassword` twice as long. */
const SLOW_STEPS = 250_000;
/** Creating an RSA key takes, on average, about as long as this many steps. */
const KEY_STEPS = 100_000;

const certificateType: StructType = { name: "sprig.certificate", isPointer: false, fields: ["Cert", "Key"] };

function adler32(bytes: Uint8Array): number {
  let [low, high] = [1, 0];
  for (const byte of bytes) {
    low = (low + byte) % 65_521;
    high = (high + low) % 65_521;
  }
  return high * 65_536 + low;
}

function bcryptHash(password: string, session: Session): string {
  session.step(SLOW_STEPS);
  const salt = bcrypt.encodeBase64([...session.random.bytes(16)], 16);
  return bcrypt.hashSync(password, `$2a$${BCRYPT_COST}$${salt}`);
}

function platform({ host }: Session, name: string): Cryptography {
  return host.cryptography ?? refuse(`${name}: no cryptography is available here`);
}

function made(session: Session, name: string, request: Omit<CertificateRequest, "keyKind">): Struct {
  const { nowMs, random } = session.host;
  session.step(KEY_STEPS);
  const tools = { nowMs, random, cryptography: platform(session, name) };
  const certificate = makeCertificate({ ...request, keyKind: "rsa" }, tools);
  return typeof certificate === "string" ? refuse(`${name}: ${certificate}`) : certificateValue(certificate);
}

function certificateValue({ certPem, keyPem }: Certificate): Struct {
  return new Struct(certificateType, { Cert: certPem, Key: keyPem });
}

function authorityOf(value: Value): Certificate {
  if (!(value instanceof Struct) || value.type !== certificateType)
    return refuse("the authority must come from sprig_genCA, sprig_genCAWithKey or sprig_buildCustomCert");
  return { certPem: plainText(value.values["Cert"]), keyPem: plainText(value.values["Key"]) };
}

const names = (list: Value): readonly string[] => textsOf(list);

const AES_KEY_BYTES = 32;

/**
 * Converts a password to an AES key. For compatibility with Sprig, the key is the password itself, truncated or padded
 * with zeros.
 */
function aesKey(password: string): Uint8Array {
  const key = new Uint8Array(AES_KEY_BYTES);
  key.set(bytesOfText(password).subarray(0, AES_KEY_BYTES));
  return key;
}

function encryptAes(password: string, plain: string, session: Session): string {
  return base64OfBytes(platform(session, "encryptAES").encryptAes(aesKey(password), bytesOfText(plain)));
}

function decryptAes(password: string, sealed: string, session: Session): string {
  const bytes = decodeBytes(sealed, "base64");
  if (typeof bytes === "string") return refuse(bytes);
  const plain = platform(session, "decryptAES").decryptAes(aesKey(password), bytes);
  return plain === undefined ? refuse("the text cannot be decrypted with this password") : textOfBytes(plain);
}

function privateKey(kind: string, session: Session): string {
  if (kind === "dsa") return refuse("genPrivateKey: DSA keys are obsolete and not supported; use ecdsa or ed25519");
  if (kind !== "rsa" && kind !== "ecdsa" && kind !== "ed25519") return `Unknown type ${kind}`;
  session.step(KEY_STEPS);
  return platform(session, "genPrivateKey").generatePrivateKey(kind);
}

function derived(args: readonly Value[], session: Session): Value {
  const [counter, kind, password, user, site] = args;
  session.step(SLOW_STEPS * 2);
  return derivePassword(
    {
      counter: Number(BigInt.asUintN(32, toBig(counter))),
      kind: text(kind),
      password: text(password),
      user: text(user),
      site: text(site),
    },
    { scrypt, hmac: (key, message) => hmac(sha256, key, message) },
  );
}

export const sprigCrypto: readonly TemplateFunction[] = [
  declare("sha1sum", "string", "string", "the SHA-1 hash in hexadecimal", ([value]) =>
    toHex(sha1(bytesOfText(text(value)))),
  ),
  declare("sha256sum", "string", "string", "the SHA-256 hash in hexadecimal", ([value]) =>
    toHex(sha256(bytesOfText(text(value)))),
  ),
  declare("sha512sum", "string", "string", "the SHA-512 hash in hexadecimal", ([value]) =>
    toHex(sha512(bytesOfText(text(value)))),
  ),
  declare("adler32sum", "string", "string", "the Adler-32 checksum as a decimal number", ([value]) =>
    String(adler32(bytesOfText(text(value)))),
  ),
  local("bcrypt", "string", "string", "the bcrypt hash of a password", ([password], session) =>
    bcryptHash(text(password), session),
  ),
  local(
    "htpasswd",
    "string; string",
    "string",
    "a line for an htpasswd file, from a user name and a password",
    ([user, password], session) =>
      text(user).includes(":")
        ? `invalid username: ${text(user)}`
        : `${text(user)}:${bcryptHash(text(password), session)}`,
  ),
  declare(
    "derivePassword",
    "any; string; string; string; string",
    "string",
    "the password of a site, by the Master Password algorithm: counter, type, master password, user, site",
    derived,
  ),
  local(
    "genPrivateKey",
    "string",
    "string",
    "creates a private key of the type rsa, ecdsa or ed25519",
    ([kind], session) => privateKey(text(kind), session),
  ),
  local("genCA", "string; int", "certificate", "creates a certificate authority: name, days", ([name, days], session) =>
    made(session, "genCA", { commonName: text(name), days: intValue(days), isAuthority: true }),
  ),
  local(
    "genCAWithKey",
    "string; int; string",
    "certificate",
    "like sprig_genCA, for an existing private key",
    ([name, days, key], session) =>
      made(session, "genCAWithKey", {
        commonName: text(name),
        days: intValue(days),
        isAuthority: true,
        keyPem: text(key),
      }),
  ),
  local(
    "genSelfSignedCertWithKey",
    "string; any; any; int; string",
    "certificate",
    "like sprig_genSelfSignedCert, for an existing private key",
    ([name, addresses, dns, days, key], session) =>
      made(session, "genSelfSignedCertWithKey", {
        commonName: text(name),
        addresses: names(addresses),
        dnsNames: names(dns),
        days: intValue(days),
        keyPem: text(key),
      }),
  ),
  local(
    "genSignedCertWithKey",
    "string; any; any; int; any; string",
    "certificate",
    "like sprig_genSignedCert, for an existing private key",
    ([name, addresses, dns, days, ca, key], session) =>
      made(session, "genSignedCertWithKey", {
        commonName: text(name),
        addresses: names(addresses),
        dnsNames: names(dns),
        days: intValue(days),
        authority: authorityOf(ca),
        keyPem: text(key),
      }),
  ),
  local(
    "genSelfSignedCert",
    "string; any; any; int",
    "certificate",
    "creates a certificate that signs itself: name, IP addresses, DNS names, days",
    ([name, addresses, dns, days], session) =>
      made(session, "genSelfSignedCert", {
        commonName: text(name),
        addresses: names(addresses),
        dnsNames: names(dns),
        days: intValue(days),
      }),
  ),
  local(
    "genSignedCert",
    "string; any; any; int; any",
    "certificate",
    "creates a signed certificate: name, IP addresses, DNS names, days, authority",
    ([name, addresses, dns, days, ca], session) =>
      made(session, "genSignedCert", {
        commonName: text(name),
        addresses: names(addresses),
        dnsNames: names(dns),
        days: intValue(days),
        authority: authorityOf(ca),
      }),
  ),
  local(
    "buildCustomCert",
    "string; string",
    "certificate",
    "makes a certificate authority from a certificate and a key, both in base64",
    ([cert, key], session) => {
      const [certBytes, keyBytes] = [decodeBytes(text(cert), "base64"), decodeBytes(text(key), "base64")];
      if (typeof certBytes === "string" || typeof keyBytes === "string")
        return refuse("unable to decode base64 certificate or key");
      const given = { certPem: textOfBytes(certBytes), keyPem: textOfBytes(keyBytes) };
      if (subjectOf(given.certPem) === undefined) return refuse("unable to decode certificate");
      if (platform(session, "buildCustomCert").publicKey(given.keyPem) === undefined)
        return refuse("unable to decode private key");
      return certificateValue(given);
    },
  ),
  local(
    "encryptAES",
    "string; string",
    "string",
    "encrypts a string with AES-256-CBC and a password; the result is base64",
    ([password, plain], session) => encryptAes(text(password), text(plain), session),
  ),
  local(
    "decryptAES",
    "string; string",
    "string",
    "decrypts a string from sprig_encryptAES",
    ([password, sealed], session) => decryptAes(text(password), text(sealed), session),
  ),
];
