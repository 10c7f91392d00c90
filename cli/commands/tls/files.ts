import * as crypto from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import { type CertificateRequest, cryptographyOf, makeCertificate } from "#core/template";
import { systemRandom } from "#cli/platform";
import { columns } from "#cli/render";
import { type Context, fail, failUsage, readInput, showFormatted, wantsFormatted } from "#cli/shell";

/** A new certificate is backdated by this much, so that a machine whose clock is behind accepts it too. */
const BACKDATE_MS = 300_000;
const DAYS_MAX = 36_500;

/** Writes `NAME.pem` and `NAME-key.pem`, unless one of them exists. */
export function createFiles(
  context: Context,
  name: string,
  request: Omit<CertificateRequest, "keyKind">,
): Result<void> {
  if (request.days < 1 || request.days > DAYS_MAX) return err("invalid", `-days must be between 1 and ${DAYS_MAX}`);
  const taken = [`${name}.pem`, `${name}-key.pem`].find((path) => existsSync(path));
  const kind = request.isAuthority ? "CA certificate" : "Certificate";
  if (taken) return err("invalid", `${kind} file '${taken}' already exists`, { hint: "move it away first" });
  try {
    const { authority } = request;
    if (
      authority &&
      !new crypto.X509Certificate(authority.certPem).checkPrivateKey(crypto.createPrivateKey(authority.keyPem))
    )
      return err("invalid", "The key does not belong to the CA", { hint: "check -ca and -key" });
    const tools = { nowMs: context.nowMs() - BACKDATE_MS, random: systemRandom, cryptography: cryptographyOf(crypto) };
    const made = makeCertificate({ ...request, keyKind: "ecdsa" }, tools);
    if (typeof made === "string") return err("invalid", made);
    writeFileSync(`${name}-key.pem`, made.keyPem, { flag: "wx", mode: 0o600 });
    writeFileSync(`${name}.pem`, made.certPem, { flag: "wx" });
    return ok(undefined);
  } catch (error) {
    return err("io", `Cannot create ${name}.pem: ${failureOf(error).message}`);
  }
}

export async function showCertificate(context: Context): Promise<number> {
  const [path, ...others] = context.args;
  if (path === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <file>");
  const pem = await readInput(context, path);
  if (!pem.ok) return fail(context, "Error reading certificate file: ", pem.failure);
  try {
    const rows = rowsOf(new crypto.X509Certificate(pem.value));
    const fields = Object.fromEntries(rows.map(([name = "", value]) => [name.replaceAll(" ", ""), value]));
    if (wantsFormatted(context)) return await showFormatted(context, JSON.stringify(fields));
    context.io.out(`${columns(rows)}\n`);
    return 0;
  } catch (error) {
    return fail(context, `${path} is not a certificate in PEM format: `, failureOf(error));
  }
}

function rowsOf({
  serialNumber,
  issuer,
  subject,
  validTo,
  subjectAltName = "",
  ca,
}: crypto.X509Certificate): string[][] {
  const names = (prefix: string): string =>
    `[${subjectAltName
      .split(", ")
      .flatMap((name) => (name.startsWith(prefix) ? [name.slice(prefix.length)] : []))
      .join(" ")}]`;
  const rows = [
    ["Serial Number", BigInt(`0x${serialNumber}`).toString()],
    ["Issuer CN", /^CN=(.*)$/m.exec(issuer)?.[1] ?? ""],
    ["Common Name", subject.split("\n").toReversed().join(",")],
    ["Expiry Date", new Date(validTo).toISOString()],
  ];
  return ca ? rows : [...rows, ["DNS Names", names("DNS:")], ["IP Addresses", names("IP Address:")]];
}
