import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { err, failureOf, ok, product, type Result } from "#core/base";
import type { AgentOptions } from "./options.ts";

export interface TlsFiles {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  /** The certificate that expires first, among the agent's own and those of its authorities. */
  readonly firstToExpire: X509Certificate;
}

/** Warnings begin this long before a certificate expires, but not before the last quarter of its life. */
const EXPIRY_WARNING_MS = 30 * 24 * 3_600_000;

export function expiryWarning({ subject, validFrom, validTo }: X509Certificate, nowMs: number): string | undefined {
  const endMs = Date.parse(validTo);
  if (endMs - nowMs > Math.min(EXPIRY_WARNING_MS, (endMs - Date.parse(validFrom)) / 4)) return undefined;
  return `the certificate ${JSON.stringify(subject)} ${nowMs > endMs ? "expired" : "expires"} on ${validTo}`;
}

/**
 * Checks whether a certificate names this role in this region. Wildcards and the common name do not count, so a role is
 * never granted by accident.
 */
export function hasRole(certificate: X509Certificate, role: "server" | "client", region: string): boolean {
  return [product.name, product.compatibleName].some(
    (domain) =>
      certificate.checkHost(`${role}.${region}.${domain}`, { subject: "never", wildcards: false }) !== undefined,
  );
}

/** Returns the regions, in lower case, in which a certificate has the role of a server. */
export function serverRegionsIn(certificate: X509Certificate): string[] {
  const names = (certificate.subjectAltName ?? "").toLowerCase().split(", ");
  const regions = names.flatMap((name) => /^dns:server\.(.+)\.[a-z]+$/.exec(name)?.[1] ?? []);
  return regions.filter((region) => hasRole(certificate, "server", region));
}

/** Reads the files of the `tls` block, and refuses a certificate that other agents would reject. */
export function readTlsFiles(
  { settings: { tls = {} }, serverEnabled, region }: AgentOptions,
  nowMs: number,
): Result<TlsFiles> {
  const role = serverEnabled ? "server" : "client";
  const refused = (reason: string): Result<never> =>
    err("invalid", `cannot use the certificate ${tls.cert_file}: ${reason}`, {
      field: "tls",
      hint: `check the files of the tls block; \`drover tls cert create -${role} -region ${region}\` creates a certificate`,
    });
  try {
    const [ca = "", cert = "", key = ""] = [tls.ca_file, tls.cert_file, tls.key_file].map((path = "") =>
      readFileSync(path, "utf8"),
    );
    const chain = certificatesIn(cert);
    const [own] = chain;
    if (!own) return refused("the file contains no certificate in PEM format");
    if (!own.checkPrivateKey(createPrivateKey(key))) return refused(`${tls.key_file} is not its key`);
    if (nowMs < Date.parse(own.validFrom) || nowMs > Date.parse(own.validTo))
      return refused(`it is valid only from ${own.validFrom} to ${own.validTo}`);
    if (tls.rpc && !hasRole(own, role, region)) return refused(`it lacks the name ${role}.${region}.${product.name}`);
    const signers = certificatesIn(ca).filter(({ publicKey }) => chain.some((each) => each.verify(publicKey)));
    const authority = signers.sort(byExpiry).at(-1);
    if (!authority) return refused(`no authority in ${tls.ca_file} has signed it`);
    if (nowMs > Date.parse(authority.validTo)) return refused(`its authority expired on ${authority.validTo}`);
    const [firstToExpire = own] = [...chain, authority].sort(byExpiry);
    const options = { ca, cert, key, minVersion: tls.tls_min_version === "tls13" ? "TLSv1.3" : "TLSv1.2" } as const;
    return ok({ options, context: createSecureContext(options), firstToExpire });
  } catch (error) {
    return refused(failureOf(error).message);
  }
}

function byExpiry(first: X509Certificate, second: X509Certificate): number {
  return Date.parse(first.validTo) - Date.parse(second.validTo);
}

function certificatesIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}
