import { readFileSync } from "node:fs";
import { type ConnectionOptions, createSecureContext } from "node:tls";
import { err, failureOf, ok, type Result } from "#core/base";

/** The paths of the certificates, and the name that the agent's certificate must have. */
export type TlsSettings = Readonly<Partial<Record<"ca" | "cert" | "key" | "serverName", string | undefined>>>;
export type TlsOptions = Pick<ConnectionOptions, "secureContext" | "servername">;

export function loadTls({ ca, cert, key, serverName }: TlsSettings): Result<TlsOptions> {
  const hint =
    "check -ca-cert, -client-cert and -client-key, or DROVER_CACERT, DROVER_CLIENT_CERT and DROVER_CLIENT_KEY";
  if (Boolean(cert) !== Boolean(key))
    return err("invalid", "a client certificate and its key must be given together", { hint });
  const read = (path: string | undefined): Buffer | undefined => (path ? readFileSync(path) : undefined);
  try {
    const secureContext = createSecureContext({ ca: read(ca), cert: read(cert), key: read(key) });
    return ok({ secureContext, ...(serverName && { servername: serverName }) });
  } catch (error) {
    return err("invalid", `cannot load the certificates: ${failureOf(error).message}`, { hint });
  }
}

export function tlsHint({ code = "", message }: NodeJS.ErrnoException, address: string): string | undefined {
  if (/SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_SIGNATURE/.test(code))
    return "name the authority that signed the agent's certificate with -ca-cert or DROVER_CACERT";
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return "give one of the certificate's names with -tls-server-name or DROVER_TLS_SERVER_NAME";
  if (code === "CERT_HAS_EXPIRED") return "replace the agent's certificate, and send SIGHUP to the agent";
  if (code !== "ECONNRESET" && !message.includes(" alert ")) return undefined;
  if (address.startsWith("https:"))
    return "the agent may require a client certificate signed by its CA: set -client-cert and -client-key";
  return address.startsWith("http:") ? `if the agent uses TLS, try ${address.replace("http", "https")}` : undefined;
}
