import * as crypto from "node:crypto";
import { writeFileSync } from "node:fs";
import { assert } from "#core/base";
import { type CertificateRequest, cryptographyOf, makeCertificate } from "#core/template";
import { systemClock, systemRandom } from "#cli/platform";
import { HOST, privatePath } from "./layout.ts";

/**
 * Writes a CA certificate, and one certificate for each role in each region. The CA's key is not stored, so nobody can sign further
 * certificates with it.
 */
export function writeCertificates(folder: string, regions: readonly string[]): void {
  const authority = issue({ commonName: `Drover Cluster CA ${crypto.randomUUID()}`, isAuthority: true });
  writeFileSync(privatePath(folder, "ca.pem"), authority.certPem);
  for (const [region, role] of regions.flatMap((each) => [
    [each, "server"],
    [each, "client"],
  ])) {
    const commonName = `${role}.${region}.drover`;
    const { certPem, keyPem } = issue({
      commonName,
      dnsNames: [commonName, "localhost"],
      addresses: [HOST],
      authority,
    });
    writeFileSync(privatePath(folder, `${region}-${role}.pem`), certPem);
    writeFileSync(privatePath(folder, `${region}-${role}-key.pem`), keyPem, { mode: 0o600 });
  }
}

function issue(request: Omit<CertificateRequest, "keyKind" | "days">): { certPem: string; keyPem: string } {
  const tools = { nowMs: systemClock.nowMs(), random: systemRandom, cryptography: cryptographyOf(crypto) };
  const made = makeCertificate({ ...request, keyKind: "ecdsa", days: 365 }, tools);
  assert(typeof made !== "string", "the requests for the certificates of a cluster are valid");
  return made;
}
