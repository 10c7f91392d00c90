import * as crypto from "node:crypto";
import { writeFileSync } from "node:fs";
import { assert } from "#core/base";
import { type CertificateRequest, cryptographyOf, makeCertificate } from "#core/template";
import { systemClock, systemRandom } from "#cli/platform";
import { HOST, privatePath } from "./layout.ts";

/**
 * Writes a CA certificate, and one certificate for each role. The CA's key is not stored, so nobody can sign further
 * certificates with it.
 */
export function writeCertificates(folder: string): void {
  const authority = issue({ commonName: `Drover Cluster CA ${crypto.randomUUID()}`, isAuthority: true });
  writeFileSync(privatePath(folder, "ca.pem"), authority.certPem);
  for (const role of ["server", "client"]) {
    const commonName = `${role}.global.drover`;
    const { certPem, keyPem } = issue({
      commonName,
      dnsNames: [commonName, "localhost"],
      addresses: [HOST],
      authority,
    });
    writeFileSync(privatePath(folder, `${role}.pem`), certPem);
    writeFileSync(privatePath(folder, `${role}-key.pem`), keyPem, { mode: 0o600 });
  }
}

function issue(request: Omit<CertificateRequest, "keyKind" | "days">): { certPem: string; keyPem: string } {
  const tools = { nowMs: systemClock.nowMs(), random: systemRandom, cryptography: cryptographyOf(crypto) };
  const made = makeCertificate({ ...request, keyKind: "ecdsa", days: 365 }, tools);
  assert(typeof made !== "string", "the requests for the certificates of a cluster are valid");
  return made;
}
